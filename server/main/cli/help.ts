/** Formats the help. `--help` fits a screen, `--help-all` has every option, and a mistyped command gets a suggestion. */
import { Command, Help, type Option } from 'commander'
import { HELP_PAGES, type HelpPage } from './help-pages.ts'

/** The help has this width in a terminal and in a pipe. */
const WIDTH = 80
/** A longer term gets a line of its own, so that it does not narrow all descriptions of its section. */
const MAX_TERM_WIDTH = 26

/** These options print a text and exit. They are not settings. */
const INFORMATIONAL = ['version', 'help-all']

type Row = { term: string; text: string }

/** Call this when all options and commands are defined. */
export function arrangeHelp(program: Command): void {
  program.helpCommand('help [command]')
  for (const command of [program, ...program.commands]) {
    command.configureHelp({ formatHelp: shortHelp })
    command.option('--help-all').on('option:help-all', () => command.configureHelp({ formatHelp: fullHelp }).help())
  }
}

/** Returns the options that are settings. */
export function shownOptions(command: Command): Option[] {
  return command.options.filter(option => !INFORMATIONAL.includes(option.name()))
}

/** Returns `tavola`, or a name like `tavola server`. */
export function fullName(command: Command): string {
  return command.parent ? `${command.parent.name()} ${command.name()}` : command.name()
}

/** Returns undefined if nothing applies without the option, or if it is a switch that is off. */
export function defaultText({ defaultValue, defaultValueDescription }: Option): string | undefined {
  if (defaultValueDescription !== undefined) return defaultValueDescription
  return defaultValue === undefined || defaultValue === false ? undefined : String(defaultValue)
}

/** Says which options of the command can be set by environment variables. */
export function variablesText(command: Command): string {
  const options = shownOptions(command)
  const withVariable = options.filter(({ envVar }) => envVar !== undefined)
  const without = options.filter(({ envVar }) => envVar === undefined)
  const [first] = withVariable
  if (!first) return 'No option can be set by an environment variable.'
  const flags = (some: Option[]) => new Intl.ListFormat('en-GB').format(some.map(({ long }) => long ?? ''))
  const example = `such as ${first.envVar} for ${first.long}`
  if (withVariable.length < without.length)
    return `Only ${flags(withVariable)} can also be set by environment variables, ${example}.`
  const exceptions = without.length > 0 ? ` except ${flags(without)}` : ''
  return `Each option${exceptions} can also be set by an environment variable, ${example}.`
}

function pageOf(command: Command): HelpPage {
  const page = HELP_PAGES[command.name()]
  if (!page) throw new Error(`the command ${command.name()} has no help page`)
  return page
}

function shortHelp(command: Command): string {
  const options = shownOptions(command)
  const usual = pageOf(command).usual.flatMap(name => options.filter(option => option.name() === name))
  const all = `"${fullName(command)} --help-all" shows all ${options.length} options.`
  const others = command.parent
    ? ''
    : '\n"tavola COMMAND --help" explains a command, and "tavola -v" prints the version.'
  return helpText(command, [section('Usual options:', usual.map(optionRow))], all + others)
}

function fullHelp(command: Command): string {
  const groups = new Map<string, Option[]>([['Options:', []]])
  for (const [heading, options] of Map.groupBy(shownOptions(command), option => option.helpGroupHeading ?? 'Options:'))
    groups.set(heading, options)
  const sections = [...groups].map(([heading, options]) => section(heading, options.map(optionRow)))
  return helpText(command, sections, variablesText(command))
}

function helpText(command: Command, optionSections: string[], ending: string): string {
  const commands = command.commands.map(each => ({ term: each.name(), text: pageOf(each).summary ?? '' }))
  const parameters = command.registeredArguments.map(each => ({ term: each.name(), text: each.description }))
  const parts = [
    `Usage: ${fullName(command)} ${command.usage()}`,
    wrapped(command.description(), WIDTH),
    section('Commands:', commands),
    section('Arguments:', parameters),
    ...optionSections,
    ['Example:', ...pageOf(command).example].join('\n  '),
    wrapped(ending, WIDTH),
  ]
  return `${parts.filter(part => part !== '').join('\n\n')}\n`
}

function optionRow(option: Option): Row {
  const fallback = defaultText(option)
  const notes = [option.argChoices?.join(', '), fallback && `default: ${fallback}`].filter(Boolean)
  return { term: option.flags, text: option.description + (notes.length > 0 ? ` (${notes.join('; ')})` : '') }
}

function section(heading: string, rows: Row[]): string {
  if (rows.length === 0) return ''
  const termWidth = Math.min(MAX_TERM_WIDTH, Math.max(...rows.map(({ term }) => term.length)))
  const indent = ' '.repeat(termWidth + 4)
  const lines = rows.map(({ term, text }) => {
    const start = term.length > termWidth ? `  ${term}\n${indent}` : `  ${term.padEnd(termWidth)}  `
    return start + wrapped(text, WIDTH - indent.length).replaceAll('\n', `\n${indent}`)
  })
  return [heading, ...lines].join('\n')
}

function wrapped(text: string, width: number): string {
  return new Help().boxWrap(text, width)
}

/** Exits with a suggestion if `word` is neither an option nor a command. */
export function checkCommandName(program: Command, word: string | undefined): void {
  const names = ['help', ...program.commands.map(command => command.name())]
  if (word === undefined || word.startsWith('-') || names.includes(word)) return
  // Commander takes the word for an argument of a program that has its own action, so one without an action parses it.
  const dispatcher = new Command().showHelpAfterError('Run "tavola --help" for the list of commands.')
  for (const name of names) dispatcher.command(name)
  dispatcher.parse([word], { from: 'user' })
}

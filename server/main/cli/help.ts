/** Guides a new user of the main command: its help begins with what most people need, and typos get a suggestion. */
import { Command, Help } from 'commander'

const USUAL_OPTIONS = [
  'port',
  'host',
  'data-dir',
  'in-memory',
  'region',
  'config',
  'log-level',
  'credentials',
  'encryption-key-file',
  'index-lag-ms',
]

const COMMANDS = 'Commands:'
const USUAL = 'Usual options:'

/** Call this when all options and commands are defined. */
export function arrangeHelp(program: Command): void {
  for (const option of program.options)
    option.helpGroup(USUAL_OPTIONS.includes(option.name()) ? USUAL : (option.helpGroupHeading ?? 'Other options:'))
  program
    .helpCommand('help [command]', 'Shows the options of a command.')
    .addHelpOption(program.createOption('-h, --help', 'show this help').helpGroup('Other options:'))
    .configureHelp({ ...program.configureHelp(), formatHelp })
}

function formatHelp(command: Command, helper: Help): string {
  const [usage, description, ...sections] = new Help().formatHelp(command, helper).trimEnd().split('\n\n')
  const first = [COMMANDS, USUAL].flatMap(heading => sections.filter(section => section.startsWith(heading)))
  return `${[usage, description, ...first, ...sections.filter(section => !first.includes(section))].join('\n\n')}\n`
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

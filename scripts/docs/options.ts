/** Generates the reference of the commands. A group of options that several commands take is printed once. */
import type { Command, Option } from 'commander'
import { createProgram } from '../../server/main/cli/config.ts'
import { defaultText, fullName, shownOptions, variablesText } from '../../server/main/cli/help.ts'
import { row, section, table } from './markdown.ts'

/** One option of one command. `group` is its heading in the help. */
type Use = { command: Command; option: Option; group: string }

const COLUMNS = ['Option', 'Default', 'Meaning']
const UNGROUPED = ''

export function optionTables(): string {
  const program = createProgram(() => {})
  const commands = [program, ...program.commands]
  const uses = commands.flatMap(command =>
    shownOptions(command).map(option => ({ command, option, group: groupOf(option) })),
  )
  const shared = Map.groupBy(uses, ({ group }) => group)
  for (const [group, members] of shared)
    if (group === UNGROUPED || commandsOf(members).length === 1) shared.delete(group)
  return [
    '## Commands',
    ...commands.map(command => commandSection(command, new Set(shared.keys()))),
    '## Shared options',
    ...[...shared.keys()].sort().map(group => groupSection(group, shared.get(group) ?? [])),
  ].join('\n\n')
}

function commandSection(command: Command, sharedGroups: Set<string>): string {
  const parameters = command.registeredArguments.map(each => (each.required ? `<${each.name()}>` : `[${each.name()}]`))
  const options = shownOptions(command)
  const own = options.filter(option => !sharedGroups.has(groupOf(option)))
  const groups = [...new Set(options.map(groupOf))].filter(group => sharedGroups.has(group))
  const links = groups.sort().map(group => `[${group}](#${group.toLowerCase().replaceAll(' ', '-')})`)
  const required = command.usage().match(/--[\w-]+/g) ?? []
  const needs = required.length > 0 ? ` It needs ${codeList(required)}.` : ''
  const rows = own.map(option => optionRow(option))
  return section(
    `\`${[fullName(command), ...parameters].join(' ')}\``,
    `${command.description()}${needs}${exceptionsOf(command)}`,
    table(COLUMNS, rows),
    links.length > 0 ? `Shared options: ${links.join(', ')}.` : '',
  )
}

/** An option whose default or meaning depends on the command has one row for each variant. */
function groupSection(group: string, members: Use[]): string {
  const commands = commandsOf(members)
  const byName = Map.groupBy(members, ({ option }) => option.name())
  const variants = [...byName.values()].flatMap(same => [...Map.groupBy(same, ({ option }) => optionRow(option))])
  const rows = variants.map(([, same]) => optionRow(same[0]!.option, restriction(commandsOf(same), commands)))
  return section(group, `These options belong to ${codeList(commands)}.`, table(COLUMNS, rows))
}

/** Names the commands that take an option, or the others if they are fewer. */
function restriction(taking: string[], all: string[]): string {
  const others = all.filter(command => !taking.includes(command))
  if (others.length === 0) return ''
  return others.length < taking.length ? ` (not ${codeList(others, 'disjunction')})` : ` (only ${codeList(taking)})`
}

function optionRow(option: Option, note = ''): string {
  const choices = option.argChoices ? `: ${option.argChoices.join(', ')}` : ''
  return row([`\`${option.flags}\``, defaultText(option) ?? '', option.description + choices + note])
}

function groupOf({ helpGroupHeading }: Option): string {
  return helpGroupHeading?.replace(/:$/, '') ?? UNGROUPED
}

function commandsOf(uses: Use[]): string[] {
  return [...new Set(uses.map(({ command }) => command.name()))]
}

function codeList(words: string[], type: Intl.ListFormatType = 'conjunction'): string {
  return new Intl.ListFormat('en-GB', { type }).format(words.map(word => `\`${word}\``))
}

/** The page's introduction says that options have variables, so a command mentions them only if some have none. */
function exceptionsOf(command: Command): string {
  return shownOptions(command).every(({ envVar }) => envVar !== undefined) ? '' : `\n${variablesText(command)}`
}

/** Defines `tavola copy`. Its options have no environment variables, because they can replace and delete items. */
import { createInterface } from 'node:readline'
import { type Command, InvalidArgumentError, Option } from 'commander'
import { FatalError } from '../../../base/fatal-error.ts'
import type { Credentials } from '../../../gateway/signing/sign.ts'
import {
  type CopyOptions,
  OPTIONAL_SETTINGS,
  type OptionalSetting,
  type TableNames,
} from '../../transfer/copy/options.ts'
import type { EndpointOptions } from '../../transfer/endpoint.ts'
import { integer, region, url } from '../options/options.ts'
import type { TransferCommand } from './definition.ts'

type SideName = 'from' | 'to'
type Flags = Omit<CopyOptions, 'tables' | SideName> &
  Record<SideName, string> &
  Partial<Record<`${SideName}${'Profile' | 'Region' | 'Ca'}`, string>> & { yes?: boolean }

const TABLE = /^([\w.-]{3,255})(?:=([\w.-]{3,255}))?$/

export const copyCommand: TransferCommand<Flags> = {
  name: 'copy',
  define(command) {
    command
      .description('Copies tables with their settings and items between any two DynamoDB endpoints, including AWS.')
      .argument('<tables...>', 'names of the tables; SOURCE=TARGET gives the copy another name', addTable)
    sideOptions(command, 'from', 'source')
    sideOptions(command, 'to', 'target')
    const units = integer(1, 1_000_000_000)
    command
      .option('--follow', 'keep copying changes until the command is stopped')
      .addOption(new Option('--switch', 'follow, then guide the switch of the writers').implies({ follow: true }))
      .option('--deny-writes', "at the switch, deny writes to the source with the table's resource policy")
      .option('--yes', 'switch without asking')
      .option('--quiet-seconds <n>', 'time without changes after which the switch completes', integer(1, 3600), 3)
      .option('--verify', 'only list the keys that differ; with --follow or --switch, do so after catching up')
      .option('--overwrite', 'make a target that has items equal to the source, which replaces and deletes items')
      .option('--dry-run', 'print the plan and change nothing')
      .option('--skip-expired', 'leave out items whose time to live has passed')
      .option('--without <settings>', `settings to leave out: ${OPTIONAL_SETTINGS.join(', ')}`, addSettings)
      .option('--read-capacity <n>', 'read units per second and table; on AWS, half of the provisioned ones', units)
      .option('--write-capacity <n>', 'write units per second and table', units)
      .option('--segments <n>', 'parts of a table that are scanned at once', integer(1, 256), 4)
      .option('--concurrency <n>', 'write requests in flight per table', integer(1, 1024), 16)
      .option('--state <folder>', 'folder that keeps the progress', './tavola-copy')
  },
  async run({ args, options, credentials }) {
    checkCombination(options)
    const { runCopy } = await import('../../transfer/copy/run.ts')
    const { keepHeapSmall } = await import('./small-heap.ts')
    keepHeapSmall()
    const [from, to] = [endpointOf(options, 'from', credentials), endpointOf(options, 'to', credentials)]
    const confirm = options.yes ? async () => {} : waitForConfirmation
    return runCopy(
      { ...options, tables: args[0] as TableNames[], from, to },
      { results: process.stdout, messages: process.stderr, confirm },
    )
  },
}

function sideOptions(command: Command, side: SideName, noun: string): void {
  command
    .requiredOption(`--${side} <url>`, `URL of the ${noun}`, url('http:', 'https:'))
    .option(`--${side}-profile <name>`, `AWS profile with the credentials for the ${noun}`)
    .option(`--${side}-region <region>`, `region of the ${noun}, unless it is AWS`, region, 'us-east-1')
    .option(`--${side}-ca <file>`, `CA certificate that verifies the ${noun}`)
}

function endpointOf(flags: Flags, side: SideName, credentials: Credentials): EndpointOptions {
  const [profile, region, ca] = [flags[`${side}Profile`], flags[`${side}Region`], flags[`${side}Ca`]]
  return { url: flags[side], profile, region, ca, credentials }
}

function addTable(text: string, earlier: TableNames[] = []): TableNames[] {
  const [, source, target = source] = TABLE.exec(text) ?? []
  if (!source || !target) throw new InvalidArgumentError('It must be the name of a table, or SOURCE=TARGET.')
  if (earlier.some(names => names.source === source || names.target === target))
    throw new InvalidArgumentError('Each source and each target may be named only once.')
  return [...earlier, { source, target }]
}

function addSettings(text: string, earlier: OptionalSetting[] = []): OptionalSetting[] {
  const names = text.split(',').map(name => name.trim()) as OptionalSetting[]
  if (names.every(name => OPTIONAL_SETTINGS.includes(name))) return [...earlier, ...names]
  throw new InvalidArgumentError(`It must be a list of ${OPTIONAL_SETTINGS.join(', ')}.`)
}

function checkCombination(flags: Flags): void {
  if (!flags.switch && (flags.denyWrites || flags.yes)) throw new FatalError('--deny-writes and --yes need --switch.')
  if (flags.verify && !flags.follow && (flags.overwrite || flags.dryRun))
    throw new FatalError('--verify alone only compares, so it cannot be combined with --overwrite or --dry-run.')
}

/** A key that was pressed by accident during the long copy must not start the switch, so a word is needed. */
async function waitForConfirmation(): Promise<void> {
  const prompt = () => console.error('Type "switch" and press Enter to go on. Changes are copied meanwhile.')
  prompt()
  for await (const line of createInterface({ input: process.stdin })) {
    if (line.trim() === 'switch') return void process.stdin.destroy()
    prompt()
  }
  throw new FatalError('The input ended, so nothing was switched. In a script, stop the writers and add --yes.')
}

/** Defines `tavola copy`. Its options have no environment variables, because they can replace and delete items. */
import { createInterface } from 'node:readline'
import { type Command, InvalidArgumentError } from 'commander'
import { FatalError } from '../../../base/fatal-error.ts'
import {
  type CopyOptions,
  OPTIONAL_SETTINGS,
  type OptionalSetting,
  type TableNames,
} from '../../../tools/transfer/copy/options.ts'
import { addOptions, flagOnly, group } from '../options/declaration.ts'
import { httpUrl, integer, region } from '../options/parsers.ts'
import type { Run } from './definition.ts'

const TABLE = /^([\w.-]{3,255})(?:=([\w.-]{3,255}))?$/

export function defineCopy(command: Command): Run {
  command
    .description('Copies tables with their settings and items between any two DynamoDB endpoints, including AWS.')
    .usage('--from <url> --to <url> [options] <tables...>')
    .argument('<tables...>', 'names of the tables; SOURCE=TARGET gives the copy another name', addTable)
  const units = integer(1, 1_000_000_000)
  const read = addOptions(command, [
    ...group('Source and target:', [...sideOptions('from', 'source'), ...sideOptions('to', 'target')]),
    flagOnly('--follow', 'keep copying changes until the command is stopped'),
    flagOnly('--switch', 'follow, then guide the switch of the writers').implies({ follow: true }),
    flagOnly('--deny-writes', "at the switch, deny writes to the source with the table's resource policy"),
    flagOnly('--yes', 'switch without asking'),
    flagOnly('--quiet-seconds <n>', 'time without changes after which the switch completes', integer(1, 3600)).default(
      3,
    ),
    flagOnly(
      '--skip-comparison',
      'switch without comparing the tables, although late records of the stream are then lost',
    ),
    flagOnly('--verify', 'only list the keys that differ; with --follow or --switch, do so after catching up'),
    flagOnly('--overwrite', 'make a target that has items equal to the source, which replaces and deletes items'),
    flagOnly('--dry-run', 'print the plan and change nothing'),
    flagOnly('--skip-expired', 'leave out items whose time to live has passed'),
    flagOnly('--without <settings>', `settings to leave out: ${OPTIONAL_SETTINGS.join(', ')}`, addSettings),
    flagOnly('--with-policy', 'copy the resource policy even to another account'),
    ...group('Speed:', [
      flagOnly('--read-capacity <n>', 'read units per second and table; on AWS, half of the provisioned ones', units),
      flagOnly('--write-capacity <n>', 'write units per second and table', units),
      flagOnly('--segments <n>', 'parts of a table that are scanned at once', integer(1, 256)).default(4),
      flagOnly('--concurrency <n>', 'write requests in flight per table', integer(1, 1024)).default(16),
    ]),
    flagOnly('--state <folder>', 'folder that keeps the progress').default('./tavola-copy'),
  ])
  return async environment => {
    const options = read()
    checkCombination(options)
    const { runCopy } = await import('../../../tools/transfer/copy/run.ts')
    const { keepHeapSmall } = await import('./small-heap.ts')
    keepHeapSmall()
    const endpointOf = (side: 'from' | 'to') => {
      const profile = options[`${side}Profile`]
      const region = options[`${side}Region`]
      const ca = options[`${side}Ca`]
      return { url: options[side], streams: options[`${side}Streams`], profile, region, ca, ...environment }
    }
    const confirm = options.yes ? async () => {} : waitForConfirmation
    return runCopy(
      { ...options, tables: command.processedArgs[0], from: endpointOf('from'), to: endpointOf('to') },
      {
        results: process.stdout,
        messages: process.stderr,
        confirm,
        interrupt: options.denyWrites ? onSignals() : undefined,
      },
    )
  }
}

/** The command then ends by itself, after it has allowed the writes again. */
function onSignals(): AbortSignal {
  const interrupt = new AbortController()
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'])
    process.on(signal, () => interrupt.abort(new FatalError(`The command was stopped by ${signal}.`)))
  // A closed terminal or pipe must not end the process while writes are denied.
  process.stderr.on('error', error => interrupt.abort(error))
  return interrupt.signal
}

function sideOptions<Side extends 'from' | 'to'>(side: Side, noun: string) {
  return [
    flagOnly(`--${side} <url>`, `URL of the ${noun}`, httpUrl).makeOptionMandatory(),
    flagOnly(`--${side}-profile <name>`, `AWS profile with the credentials for the ${noun}`),
    flagOnly(`--${side}-region <region>`, `region of the ${noun}, unless it is AWS`, region).default('us-east-1'),
    flagOnly(`--${side}-streams <url>`, `URL of the streams of the ${noun}, such as a VPC endpoint`, httpUrl),
    flagOnly(`--${side}-ca <file>`, `CA certificate that verifies the ${noun}`),
  ] as const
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

function checkCombination(flags: Omit<CopyOptions, 'tables' | 'from' | 'to'> & { yes?: boolean }): void {
  if (!flags.switch && (flags.denyWrites || flags.yes)) throw new FatalError('--deny-writes and --yes need --switch.')
  if (!flags.switch && flags.skipComparison) throw new FatalError('--skip-comparison needs --switch.')
  if (flags.withPolicy && flags.without?.includes('policy'))
    throw new FatalError('Give either --with-policy or --without policy.')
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

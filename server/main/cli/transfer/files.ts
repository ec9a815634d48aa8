/** Defines the commands `dump` and `load`. */
import { type Command, InvalidArgumentError } from 'commander'
import { COLUMN_TYPES, type ColumnType, type DecimalMark } from '../../../data/item-files/options.ts'
import type { ScalarType } from '../../../data/model/item.ts'
import type { AttributeDefinition } from '../../../data/model/table.ts'
import type { CapacityLimit } from '../../../tools/transfer/capacity-limit.ts'
import type { Endpoint, EndpointOptions } from '../../../tools/transfer/endpoint.ts'
import type { Progress } from '../../../tools/transfer/progress.ts'
import { addOptions, chosenRegion, flagOnly, group } from '../options/declaration.ts'
import { integer, repeated } from '../options/parsers.ts'
import { endpointOf, endpointOptions, type Run } from './definition.ts'

const DECIMAL_MARKS = new Map<string, DecimalMark>([
  ['point', '.'],
  ['.', '.'],
  ['comma', ','],
  [',', ','],
])
const MAX_UNITS = 100_000_000

export function defineDump(command: Command): Run {
  command
    .description("Writes a table's items and definition to a folder, in the layout of DynamoDB's exports.")
    .argument('<table>', 'name of the table')
    .argument('<folder>', 'folder for the dump, which may hold dumps of other tables')
  const read = addOptions(command, [
    ...endpointOptions(),
    flagOnly('--segments <n>', 'number of segments that are scanned at once', integer(1, 64)).default(4),
    flagOnly('--read-capacity <n>', 'most read capacity units per second', integer(1, MAX_UNITS)),
  ])
  return environment =>
    connected(endpointOf(read(), environment), read().readCapacity, async (endpoint, common) => {
      const { dumpTable } = await import('../../../tools/transfer/files/dump.ts')
      await dumpTable(endpoint, command.args[0]!, command.args[1]!, { ...common, segments: read().segments })
      return 0
    })
}

export function defineLoad(command: Command): Run {
  command
    .description('Loads items from CSV, JSON, exports, dumps and other files, and creates the tables that they define.')
    .argument('<path...>', 'files or folders, or - for the standard input')
  const read = addOptions(command, [
    ...endpointOptions(),
    flagOnly('--table <name>', "table that gets the items, instead of the one in the source or the file's name"),
    flagOnly('--only <name>', 'load only this table of the source; can be repeated', repeated),
    flagOnly('--key <name:type,...>', 'create a missing table with this key, such as pk:S,sk:N', key),
    flagOnly('--on-demand', 'create tables without provisioned capacity'),
    flagOnly('--with-policy', "apply a dump's resource policy even if it comes from another account"),
    flagOnly(
      '--overwrite',
      'replace items that differ from those in the files; with a repeated key, the last one wins',
    ),
    flagOnly('--dry-run', 'check all files and show the types of their columns, but write nothing'),
    ...group('File formats:', [
      flagOnly('--type <column=type>', `type of a column: ${COLUMN_TYPES.join(', ')}; can be repeated`, types),
      flagOnly('--decimal <mark>', 'decimal mark in CSV: point or comma', decimalMark),
      flagOnly('--delimiter <character>', 'delimiter in CSV, or tab', text => (/^(tab|\\t)$/.test(text) ? '\t' : text)),
      flagOnly('--header <name,...>', 'column names for CSV that has no header', text =>
        text.split(',').map(name => name.trim()),
      ),
      flagOnly(
        '--encoding <name>',
        'encoding of files without a byte-order mark that are not in UTF-8, such as windows-1252 or utf-16le',
      ),
      flagOnly('--list <name>', 'member of a JSON object that holds the items'),
      flagOnly('--format <format>', 'format of the files, if it is not recognized', ['csv', 'json']),
    ]),
    flagOnly('--concurrency <n>', 'number of requests in flight', integer(1, 256)).default(16),
    flagOnly('--write-capacity <n>', 'most write capacity units per second', integer(1, MAX_UNITS)),
  ])
  return environment =>
    connected(endpointOf(read(), environment), read().writeCapacity, async (endpoint, common) => {
      const { loadPaths } = await import('../../../tools/transfer/files/load.ts')
      const loaded = await loadPaths(endpoint, command.args, {
        ...read(),
        ...common,
        types: read().type,
        templateRegion: chosenRegion(command),
      })
      return loaded.some(({ problems }) => problems.length > 0) ? 1 : 0
    })
}

async function connected(
  options: EndpointOptions,
  unitsPerSecond: number | undefined,
  work: (endpoint: Endpoint, common: { progress: Progress; limit?: CapacityLimit }) => Promise<number>,
): Promise<number> {
  const { connect } = await import('../../../tools/transfer/endpoint.ts')
  const { Progress } = await import('../../../tools/transfer/progress.ts')
  const { CapacityLimit } = await import('../../../tools/transfer/capacity-limit.ts')
  const { keepHeapSmall } = await import('./small-heap.ts')
  keepHeapSmall()
  const progress = new Progress(process.stdout)
  const limit = unitsPerSecond === undefined ? undefined : new CapacityLimit(unitsPerSecond)
  try {
    return await work(connect({ ...options, onRetry: progress.onRetry }), { progress, limit })
  } finally {
    progress.close()
  }
}

function key(text: string): AttributeDefinition[] {
  const parts = text.split(',').map(part => /^\s*(.+):([SNB])\s*$/i.exec(part))
  if (parts.length > 2 || parts.includes(null))
    throw new InvalidArgumentError('It must be one or two names with the type S, N or B, such as pk:S,sk:N.')
  return parts.map(part => ({ AttributeName: part![1]!, AttributeType: part![2]!.toUpperCase() as ScalarType }))
}

function types(text: string, earlier?: Map<string, ColumnType>): Map<string, ColumnType> {
  const at = text.lastIndexOf('=')
  const type = COLUMN_TYPES.find(each => each === text.slice(at + 1).toUpperCase())
  if (at < 1 || !type)
    throw new InvalidArgumentError(`It must be like zip=S, with one of the types ${COLUMN_TYPES.join(', ')}.`)
  return new Map(earlier).set(text.slice(0, at), type)
}

function decimalMark(text: string): DecimalMark {
  const mark = DECIMAL_MARKS.get(text)
  if (!mark) throw new InvalidArgumentError('It must be point or comma.')
  return mark
}

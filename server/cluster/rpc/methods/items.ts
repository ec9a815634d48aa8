/** The methods that read and write rows. */
import type { BulkAnswer, BulkPut, BulkRequest } from '../../../engine/partition/bulk-put.ts'
import type { WriteCommand, WriteOutcome } from '../../../engine/partition/command.ts'
import type { PartitionStatistics } from '../../../engine/replica/load/statistics.ts'
import type { PartitionWrites } from '../../state/leaders.ts'
import {
  batchImages,
  bytes,
  command,
  json,
  jsonWith,
  list,
  neighbours,
  nothing,
  number,
  optional,
  page,
  rangeRequest,
  searchRequest,
  settled,
  struct,
  text,
  utf8Image,
  writeOutcome,
} from '../codecs.ts'
import { isAnswer } from '../errors.ts'
import { type Answering, type Method, method, onceOnly } from '../method.ts'

const writeCommands = list(command<WriteCommand>())
const writeResults = list(settled(writeOutcome))
const bulkPuts = list(struct<BulkPut>({ number, command: command<BulkPut['command']>() }))
const bulkRequest = jsonWith<BulkRequest, 'puts'>('puts', bulkPuts)

export const get = method('get', bytes, optional(utf8Image), (leader, key) => leader.get(key))
export const getMany = method('getMany', list(bytes), batchImages, (leader, keys) => leader.getMany(keys))
export const range = method('range', rangeRequest, page, (leader, request) => leader.range(request))
export const search = method('search', searchRequest, neighbours, (leader, request) => leader.search(request))
export const write = onceOnly('write', command<WriteCommand>(), writeOutcome, (leader, request) =>
  leader.write(request),
)
/** An unexpected error fails the whole call, so that the node logs it. The outcome of each write is then unknown. */
export const writeMany = onceOnly('writeMany', writeCommands, writeResults, async (leader, commands) => {
  const results = await leader.writeMany(commands)
  for (const result of results) if (result.status === 'rejected' && !isAnswer(result.reason)) throw result.reason
  return results
})
/**
 * Writes to several partitions in one call, which is addressed to the first partition. All parts start in one turn of
 * the event loop, so their log entries are appended as one group.
 */
export const writeAcross: Method<PartitionWrites[], PromiseSettledResult<WriteOutcome>[]> = {
  name: 'writeAcross',
  repeatable: false,
  ask: list(struct<PartitionWrites>({ partition: text, commands: writeCommands })),
  answer: writeResults,
  call: async (there, _, parts) => (await Promise.all(parts.map(part => writePart(there, part)))).flat(),
}
export const bulkPut = onceOnly('bulkPut', bulkRequest, json<BulkAnswer>(), (leader, request) =>
  leader.bulkPut(request),
)
export const statistics = method('statistics', nothing, json<PartitionStatistics>(), leader => leader.statistics())
export const indexCaughtUp = method(
  'fed',
  json<string>(),
  nothing,
  async (leader, index) => void (await leader.indexCaughtUp(index)),
)

/** A refusal concerns only this part, because the others may have begun. */
async function writePart(there: Answering, { partition, commands }: PartitionWrites) {
  try {
    return await writeMany.call(there, partition, commands)
  } catch (reason) {
    if (!isAnswer(reason)) throw reason
    return commands.map(() => ({ status: 'rejected' as const, reason }))
  }
}

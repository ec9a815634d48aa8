/** The methods that read and write rows. */
import type { BulkAnswer, BulkPut, BulkRequest, PutCommand } from '../../../engine/partition/bulk-put.ts'
import type { WriteCommand } from '../../../engine/partition/command.ts'
import type { PartitionStatistics } from '../../../engine/replica/statistics.ts'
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
  utf8Image,
  writeOutcome,
} from '../codecs.ts'
import { isAnswer } from '../errors.ts'
import { method, onceOnly } from '../method.ts'

const writeCommands = list(command<WriteCommand>())
const bulkPuts = list(struct<BulkPut>({ number, command: command<PutCommand>() }))
const bulkRequest = jsonWith<BulkRequest, 'puts'>('puts', bulkPuts)

export const get = method('get', bytes, optional(utf8Image), (leader, key) => leader.get(key))
export const getMany = method('getMany', list(bytes), batchImages, (leader, keys) => leader.getMany(keys))
export const range = method('range', rangeRequest, page, (leader, request) => leader.range(request))
export const search = method('search', searchRequest, neighbours, (leader, request) => leader.search(request))
export const write = onceOnly('write', command<WriteCommand>(), writeOutcome, (leader, request) =>
  leader.write(request),
)
/** An unexpected error fails the whole call, so that the node logs it. The outcome of each write is then unknown. */
export const writeMany = onceOnly('writeMany', writeCommands, list(settled(writeOutcome)), async (leader, commands) => {
  const results = await leader.writeMany(commands)
  for (const result of results) if (result.status === 'rejected' && !isAnswer(result.reason)) throw result.reason
  return results
})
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

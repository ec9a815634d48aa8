/** The methods that read and write rows. */
import type { BulkAnswer, BulkPut, BulkRequest, PutCommand } from '../../../engine/partition/bulk-put.ts'
import type { WriteCommand } from '../../../engine/partition/command.ts'
import type { PartitionStatistics } from '../../../engine/replica/statistics.ts'
import {
  bytes,
  command,
  image,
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
  struct,
  writeOutcome,
} from '../codecs.ts'
import { method, onceOnly } from '../method.ts'

const bulkPuts = list(struct<BulkPut>({ number, command: command<PutCommand>() }))
const bulkRequest = jsonWith<BulkRequest, 'puts'>('puts', bulkPuts)

export const get = method('get', bytes, optional(image), (leader, key) => leader.get(key))
export const range = method('range', rangeRequest, page, (leader, request) => leader.range(request))
export const search = method('search', searchRequest, neighbours, (leader, request) => leader.search(request))
export const write = onceOnly('write', command<WriteCommand>(), writeOutcome, (leader, request) =>
  leader.write(request),
)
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

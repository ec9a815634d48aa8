/** The methods that read and write rows. */
import type { BulkAnswer, BulkPut, BulkRequest, PutCommand } from '../../../engine/partition/bulk-put.ts'
import type { WriteCommand } from '../../../engine/partition/command.ts'
import type { PartitionStatistics } from '../../../engine/replica/statistics.ts'
import { bytes, command, image, json, list, nothing, optional, page, rangeRequest, writeOutcome } from '../codecs.ts'
import { type Codec, method, onceOnly } from '../method.ts'

const putCommand = command<PutCommand>()

const bulkPuts = list<BulkPut>({
  write(out, put) {
    out.number(put.number)
    putCommand.write(out, put.command)
  },
  read: fields => ({ number: fields.number(), command: putCommand.read(fields) }),
})

const bulkRequest: Codec<BulkRequest> = {
  write(out, { puts, ...rest }) {
    out.json(rest)
    bulkPuts.write(out, puts)
  },
  read: fields => ({ ...fields.json<Omit<BulkRequest, 'puts'>>(), puts: bulkPuts.read(fields) }),
}

export const get = method('get', bytes, optional(image), (leader, key) => leader.get(key))
export const range = method('range', rangeRequest, page, (leader, request) => leader.range(request))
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

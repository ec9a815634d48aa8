import { slices } from '../../../cluster/state/tables/table-partitions.ts'
import { validation } from '../../../data/model/errors.ts'
import { getOwn } from '../../../data/model/item.ts'
import type { GlobalTable } from '../../../data/model/table.ts'
import { DataKey } from '../../../ports/encryption/data-key.ts'
import { defineTable } from '../../dynamodb/tables/define.ts'
import { hiddenKeysNeedEncryption, requireEncryption } from '../../dynamodb/tables/encryption.ts'
import { withAdoptedSettings, withNextIndexChange } from '../adopt-settings.ts'
import { withoutConflicts } from '../conflicts.ts'
import { peerOperation } from './operation.ts'

/** More than a table can have. */
const MAX_INDEXES = 64

export const createReplica = peerOperation('CreateReplica', async (request, { server, context }) => {
  const { account, table: name, from, to, state, definition, keySalt, keySecret, partitions } = request
  const secret = keySecret === undefined ? undefined : new DataKey(Buffer.from(keySecret, 'hex'))
  const answer = { keySecretId: secret?.id }
  const call = server.callOf({ ...context, account })
  const { tables } = call.database
  const isThere = async () => (await tables.latest(name))?.group?.self === to
  if (await isThere()) return answer
  const source = getOwn(state.members, from)
  const self = getOwn(state.members, to)
  const isNew = self?.region === request.toRegion && self.status === 'CREATING' && self.source === from
  if (!isNew || source?.region !== request.fromRegion || !definition.StreamSpecification.StreamEnabled)
    throw validation("The request does not describe a new member of the caller's group.")
  if ((keySalt ?? secret) !== undefined && !server.encryption?.isEnabled) throw hiddenKeysNeedEncryption()

  // The table starts with the least capacity, because the group's settings cannot lower its warm throughput.
  const ProvisionedThroughput = { ReadCapacityUnits: 1, WriteCapacityUnits: 1 }
  let record: GlobalTable = withoutConflicts({
    ...defineTable(name, { ...definition, ProvisionedThroughput }, call),
    keySalt,
    group: { ...state, self: to },
    filling: { kind: 'replica' },
    // A table is not split while it is filled.
    partitions: partitions > 1 ? slices(partitions, () => server.random.uuid()) : [],
  })
  for (let next = withNextIndexChange(record, call); next !== record; next = withNextIndexChange(record, call)) {
    if (next.globalIndexes.length > MAX_INDEXES) throw validation('The table has too many indexes.')
    record = next
  }
  record = { ...withAdoptedSettings(record, call, server.clock.now()), sseChanges: undefined }
  if (record.sse) requireEncryption(call)
  await tables.create(record, secret).catch(async error => {
    if (!(await isThere())) throw error
  })
  return answer
})

import test from 'ava'
import { systemClock } from '../../../server/base/clock.ts'
import { systemRandom } from '../../../server/base/random.ts'
import { findDamage } from '../../../server/cluster/recovery/lost-logs.ts'
import type { RecoveryDeps } from '../../../server/cluster/recovery/survey.ts'
import { nodeFacts } from '../../../server/cluster/rpc/methods/recovery.ts'
import { type LogEnd, recordedEnd } from '../../../server/cluster/state/installation/log-ends.ts'
import { madeKey, partitionKey, STORE_MADE } from '../../../server/cluster/state/records.ts'
import { NODES, TABLES } from '../../../server/ports/metadata/keys.ts'
import { LocalMetadata } from '../../../server/ports/metadata/local/local.ts'

/** Examines a table whose index has no log. `meanwhile` runs just before the node lists the logs. */
async function examine(meanwhile: (metadata: LocalMetadata) => unknown, logQuorum?: RecoveryDeps['logQuorum']) {
  const metadata = new LocalMetadata(':memory:', systemRandom)
  const records = {
    [`${NODES}a`]: { node: 'a', address: 'a' },
    [`${TABLES}orders`]: { partitions: [{ id: 'items' }], globalIndexes: [{ partitions: [{ id: 'index' }] }] },
    [partitionKey('items')]: { id: 'items', replicas: ['a'] },
    [partitionKey('index')]: { id: 'index', replicas: ['a'] },
  }
  const puts = Object.entries(records).map(([key, record]) => ({ key, value: JSON.stringify(record) }))
  await metadata.commit({ guards: [], puts: [...puts, { key: madeKey('index', 'a'), value: STORE_MADE }] })
  const ask = async (_address: string, method: unknown) => {
    if (method !== nodeFacts) return []
    await meanwhile(metadata)
    return { files: ['items'], logs: ['items'], hasCrashed: false }
  }
  const deps = { metadata, client: { ask }, clock: systemClock, logQuorum } as unknown as RecoveryDeps
  return findDamage(deps, { without: [], patienceMs: 0 })
}

test('a log that no node lists is lost', async t => {
  const damage = await examine(() => {})
  const lost = damage!.tables[0]!.partitions.filter(({ isLost }) => isLost).map(({ record }) => record.id)
  t.deepEqual(lost, ['index'])
})

test('no log counts as lost while the NATS servers disagree about their members', async t => {
  const disagreement = [{ count: 3, names: ['a', 'b', 'c', 'd'] }]
  const split = async () => ({ service: 'NATS' as const, members: [], spare: 1, hasLeader: true, disagreement })
  await t.throwsAsync(
    examine(() => {}, split),
    { message: /^No log can be recovered while the NATS servers disagree/ },
  )
})

test('the log of a partition that is deleted during the examination is not lost', async t => {
  t.is(await examine(metadata => metadata.commit({ guards: [], deletes: [partitionKey('index')] })), undefined)
})

test('the recorded end of a log counts only for the log that it names', async t => {
  const metadata = new LocalMetadata(':memory:', systemRandom)
  const endAfter = async (key: string, end: LogEnd) => {
    await metadata.commit({ guards: [], puts: [{ key, value: JSON.stringify(end) }] })
    return recordedEnd(metadata, { id: 'p', tableId: 't', replicas: [] })
  }
  t.is(await endAfter('~log-ends/p', { log: 'p', position: 7 }), 7)
  t.is(await endAfter('~log-ends/p', { log: 'another', position: 9 }), 0)
})

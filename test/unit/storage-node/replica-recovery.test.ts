/** Recovery may ask for the new log of a partition that a split, a merge or a deletion removes at the same time. */
import test from 'ava'
import { replicaRecovery } from '../../../server/cluster/storage-node/calls/replica-recovery.ts'
import type { PartitionStores } from '../../../server/cluster/storage-node/stores/partition-stores.ts'
import { MemoryLogStore } from '../../../server/ports/log/memory.ts'

const LOG = { name: 'p_1_0', base: 0 }
const REMOVED = { message: /has been removed/ }

/** Returns a node that hosts nothing. The partition's record is removed at the given moment. */
function node(removal: 'never' | 'before' | 'while the log opens', logs = new MemoryLogStore()) {
  let exists = removal !== 'before'
  const open = logs.open.bind(logs)
  logs.open = (...parameters) => {
    if (removal === 'while the log opens') exists = false
    return open(...parameters)
  }
  const metadata = { get: async (key: string) => (exists ? { key, value: '{}', version: 1 } : undefined) }
  return { logs, recovery: replicaRecovery(() => undefined, logs, {} as PartitionStores, metadata) }
}

test('a node without a replica creates the empty log of an existing partition', async t => {
  const { logs, recovery } = node('never')
  t.true(await recovery.renew('p', LOG))
  t.deepEqual(logs.partitions(), [LOG.name])
})

for (const removal of ['before', 'while the log opens'] as const) {
  test(`no log is left if the partition is removed ${removal}`, async t => {
    const { logs, recovery } = node(removal)
    await t.throwsAsync(recovery.renew('p', LOG), REMOVED)
    t.deepEqual(logs.partitions(), [])
  })

  test(`a log with entries is kept if the record is removed ${removal}`, async t => {
    const logs = new MemoryLogStore()
    await (await logs.open(LOG.name, 0)).append(Buffer.from('entry'), 0)
    await t.throwsAsync(node(removal, logs).recovery.renew('p', LOG), REMOVED)
    t.is((await logs.open(LOG.name, 0)).end(), 1)
  })
}

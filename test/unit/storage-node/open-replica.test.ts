/** Opening a node's replica. */

import test from 'ava'
import { systemClock } from '../../../server/base/clock.ts'
import { silent } from '../../../server/base/logger.ts'
import { untraced } from '../../../server/base/tracer.ts'
import { openReplica } from '../../../server/cluster/storage-node/opening/open-replica.ts'
import { PartitionStores } from '../../../server/cluster/storage-node/stores/partition-stores.ts'
import { noOtherNodes } from '../../../server/engine/replica/node-client.ts'
import type { Engine } from '../../../server/engine/store/engines/engine.ts'
import { MemoryDatabase, memoryEngine } from '../../../server/engine/store/engines/memory.ts'
import { MemoryLogStore } from '../../../server/ports/log/memory.ts'
import { type Metadata, MetadataUnavailable } from '../../../server/ports/metadata/metadata.ts'
import { tempFolder } from '../../helpers/temp.ts'
import { alone, NotedIndexes } from '../replica/fakes.ts'

const RECORD = { id: 'p', tableId: 't', replicas: ['n1'] }

test('a file is closed if marking it fails, so that it can be opened again', async t => {
  let isAway = true
  let open = 0
  const metadata = {
    get: async () => undefined,
    async commit() {
      if (isAway) throw new MetadataUnavailable('away')
      return true
    },
  } as Partial<Metadata> as Metadata
  const engine: Engine = {
    ...memoryEngine,
    async open() {
      open += 1
      const database = new MemoryDatabase()
      database.close = async () => void (open -= 1)
      return { database, resident: [] }
    },
  }
  const { signal } = new AbortController()
  const stores = new PartitionStores(await tempFolder(t), metadata, 'n1', engine)
  const deps = {
    ...{ node: 'n1', logs: new MemoryLogStore(), engine, indexes: new NotedIndexes() },
    ...{
      peers: alone,
      nodeClient: noOtherNodes,
      stores,
      conversion: { run: async () => {} },
      followers: { durable: () => 0 },
      forks: { clonesOf: () => undefined },
      copies: { end: () => {} },
    },
    ...{ clock: systemClock, tracer: untraced, logger: silent },
  } as unknown as Parameters<typeof openReplica>[1]
  await t.throwsAsync(openReplica(RECORD, deps, signal), { instanceOf: MetadataUnavailable })
  t.is(open, 0)
  isAway = false
  const replica = await openReplica(RECORD, deps, signal)
  t.is(open, 1)
  await replica.close('the test is over')
})

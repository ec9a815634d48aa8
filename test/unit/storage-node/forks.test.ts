/** How the child of a split takes its clone from the data folder. */
import { mkdirSync, rmSync } from 'node:fs'
import test from 'ava'
import { systemClock } from '../../../server/base/clock.ts'
import { silent } from '../../../server/base/logger.ts'
import type { PartitionRecord } from '../../../server/cluster/state/records.ts'
import { Forks } from '../../../server/cluster/storage-node/stores/forks.ts'
import { PartitionStores } from '../../../server/cluster/storage-node/stores/partition-stores.ts'
import type { Metadata } from '../../../server/ports/metadata/metadata.ts'
import { rocksEngine } from '../../helpers/stores.ts'
import { tempFolder } from '../../helpers/temp.ts'

test('a child whose clone is deleted at the last moment copies another replica', async t => {
  const stores = new PartitionStores(await tempFolder(t), {} as Metadata, 'n1', rocksEngine(t))
  const clone = stores.clone('parent', 'child')
  mkdirSync(clone)
  stores.begin = async () => rmSync(clone, { recursive: true })
  const record = { id: 'child', schema: { filling: true, sources: ['parent'] } } as PartitionRecord
  t.false(await new Forks({ stores, clock: systemClock, logger: silent }).inherit(record))
})

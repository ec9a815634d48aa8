/** A file of version 0.3 is converted, and the result must have its rows. See each-call.ts. */
import assert from 'node:assert/strict'
import { linkSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { systemClock } from '../../../server/base/clock.ts'
import { silent } from '../../../server/base/logger.ts'
import { Conversion, NotConverted } from '../../../server/cluster/storage-node/stores/conversion.ts'
import { PartitionStores } from '../../../server/cluster/storage-node/stores/partition-stores.ts'
import { Store } from '../../../server/engine/store/store.ts'
import type { Metadata } from '../../../server/ports/metadata/metadata.ts'
import { releasedCode } from '../../helpers/released-stores.ts'
import { evict, failEachCall, folder, root } from './each-call.ts'
import { engine, PARTITION } from './replica.ts'

const ROWS = 20
const original = join(root!, 'original.db')
const stores = new PartitionStores(folder, {} as Metadata, 'n', engine)
const digestOf = ({ digests }: Store) => digests.page('', undefined, Number.POSITIVE_INFINITY).digest

const released = await releasedCode('edcc1d84')
const old = released.open(original, PARTITION)
old.writer.transaction(() => {
  for (let n = 0; n < ROWS; n++) old.writer.put(Buffer.from(`key ${n}`), { json: `"${'v'.repeat(3000 * n)}"`, size: 1 })
  old.writer.saveState({ position: 1, chain: 'chain', epoch: 1, items: ROWS, bytes: ROWS })
})
const digest = digestOf(old)
old.close()
await released.remove()

/** A new instance tries again without a delay. */
function convert(): Promise<void> {
  return new Conversion({ stores, clock: systemClock, logger: silent }).run(PARTITION, new AbortController().signal)
}

async function run(): Promise<void> {
  linkSync(original, stores.sqlitePath(PARTITION))
  // A failure of the disk must not be taken for damage of the old file.
  await convert().catch(error => (error instanceof NotConverted ? convert() : Promise.reject(error)))
  evict()
}

async function check(): Promise<void> {
  assert.equal(await stores.hasSqliteFile(PARTITION), false)
  const store = await Store.open(engine, stores.path(PARTITION), PARTITION)
  assert.equal(digestOf(store), digest)
  await store.abandon()
}

await failEachCall(run, { check })
await engine.close()
rmSync(original)

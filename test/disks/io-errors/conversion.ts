/** A file of version 0.3 is converted, and the result must have its rows. See each-call.ts. */
import assert from 'node:assert/strict'
import { existsSync, linkSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { FatalError } from '../../../server/base/fatal-error.ts'
import { silent } from '../../../server/base/logger.ts'
import { Store } from '../../../server/engine/store/store.ts'
import { convertFolder } from '../../../server/migrations/sqlite/folder.ts'
import { releasedCode } from '../../helpers/released-stores.ts'
import { evict, failEachCall, folder, root } from './each-call.ts'
import { engine } from './replica.ts'

const ROWS = 20
const original = join(root!, 'original.db')
const ID = '00000000-0000-4000-8000-000000000000'
const path = join(folder, ID)
const digestOf = ({ digests }: Store) => digests.page('', undefined, Number.POSITIVE_INFINITY).digest

const released = await releasedCode('edcc1d84')
const old = released.open(original, ID)
old.writer.transaction(() => {
  for (let n = 0; n < ROWS; n++) old.writer.put(Buffer.from(`key ${n}`), { json: `"${'v'.repeat(3000 * n)}"`, size: 1 })
  old.writer.saveState({ position: 1, chain: 'chain', epoch: 1, items: ROWS, bytes: ROWS })
})
const digest = digestOf(old)
old.close()
await released.remove()

const convert = () => convertFolder({ folder, engine, logger: silent })

async function run(): Promise<void> {
  linkSync(original, `${path}.db`)
  // A failure of the disk must not be taken for damage of the old file.
  await convert().catch(error => (error instanceof FatalError ? convert() : Promise.reject(error)))
  evict()
}

async function check(): Promise<void> {
  assert.equal(existsSync(`${path}.db`), false)
  const store = await Store.open(engine, path, ID)
  assert.equal(digestOf(store), digest)
  await store.abandon()
}

await failEachCall(run, { check })
await engine.close()
rmSync(original)

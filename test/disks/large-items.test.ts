/** Deleted large items return their space on a disk that has no room for a copy of the others. */
import { execFileSync } from 'node:child_process'
import { statfsSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import test from 'ava'
import { rocksEngine } from '../helpers/stores.ts'
import { tempFolder } from '../helpers/temp.ts'

const MIB = 1024 * 1024
const ITEMS = 1600
const ITEM_BYTES = 100_000

test('a compaction in rounds frees all deleted items with room for half of the remaining ones', async t => {
  const folder = await tempFolder(t)
  execFileSync('mount', ['-t', 'tmpfs', '-o', `size=${400 * MIB}`, 'tmpfs', folder], { stdio: 'ignore' })
  t.teardown(() => void execFileSync('umount', ['-l', folder]))
  const free = () => statfsSync(folder).bavail * statfsSync(folder).bsize
  const { database } = await rocksEngine(t).open(join(folder, 'p'), 'p')
  const keys = Array.from({ length: ITEMS }, (_, at) => `i${(at * 7919) % ITEMS}`)
  for (let at = 0; at < ITEMS; at += 10)
    await database.write(keys.slice(at, at + 10).map(key => [key, Buffer.alloc(ITEM_BYTES, key)]))
  await database.checkpoint()
  await database.close()

  const { database: full } = await rocksEngine(t).open(join(folder, 'p'), 'p')
  const [deleted, kept] = [keys.filter((_, at) => at % 5 < 2), keys.filter((_, at) => at % 5 >= 2)]
  writeFileSync(join(folder, 'ballast'), Buffer.alloc(free() - (kept.length * ITEM_BYTES) / 2))
  await full.write(deleted.map(key => [key, null]))
  const before = free()
  await full.compact(false)
  await full.close()
  t.true(free() - before > 0.98 * deleted.length * ITEM_BYTES, `${(free() - before) / MIB} MiB were freed`)
  const { database: after } = await rocksEngine(t).open(join(folder, 'p'), 'p')
  t.true(kept.every(key => after.get(key)?.equals(Buffer.alloc(ITEM_BYTES, key))))
})

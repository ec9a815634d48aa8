/** Usage: store-steps.ts CHECKOUT STORE STEP... It runs the steps with a build's code, and prints a report as JSON. */
import { createRequire } from 'node:module'
import { openStoreOf } from '../../scripts/harness/build-store.ts'
import { randomOf } from '../../scripts/harness/random.ts'
import { systemFiles } from '../../server/base/files/filesystem.ts'
import { silent } from '../../server/base/logger.ts'
import { migrateStore } from '../../server/migrations/list.ts'

/** A number writes that round of changes. Only 0.8 can `join a page`. `copy` creates the store `STORE.copy`. */
export type Step = number | 'digest' | 'join a page' | 'copy' | 'compact'

/** `digests` has the pages of each step `digest`, and `pieces` counts the rows beyond one for each item. */
export type Report = { digests: string[][]; pieces: number; rocksdb: string }

const [checkout, path, ...steps] = process.argv.slice(2) as [string, string, ...string[]]
// Released builds ignore this option.
const { store, close } = await openStoreOf(checkout, path, {
  migrate: store => migrateStore(store, { fileSystem: systemFiles, logger: silent }),
})
const { writer, tables, keyspace } = store
const TABLES = [undefined, 0]

function write(round: number): void {
  const random = randomOf(1, round)
  writer.countLocal(0, 0, 0)
  for (const table of TABLES)
    for (let count = 0; count < 100; count++) {
      const key = Buffer.of(0, random.below(150))
      const before = tables.items(table).sizeOf(key)
      const size = random.pick([0, 100, 2040, 4000, 16_000, 32_599, 32_700, 40_000])
      const image = { json: ''.padEnd(size, `${round} ${count} `), size }
      if (table === undefined) size ? writer.put(key, image, before) : writer.delete(key, before)
      else size ? writer.putLocal(table, key, image, before) : writer.deleteLocal(table, key, before)
    }
}

/** The scrubber compares these pages, and their cursors. */
async function digest(): Promise<string[]> {
  const pages: string[] = []
  let from: string | undefined
  do {
    const { digest, next } = (await store.digests.load(from, 300_000))('seed')
    pages.push(`${digest} ${next}`)
    from = next
  } while (from !== undefined)
  return pages
}

function piecesIn(table: number | undefined): number {
  const items = tables.items(table)
  const rows = [...keyspace.range(items.spanOf({}))]
  return rows.length - [...items.items(rows)].length
}

const { pieces: joiner } = store as unknown as { pieces: { loadPage(): Promise<() => number> } }
const digests: string[][] = []
for (const step of steps) {
  if (step === 'digest') digests.push(await digest())
  else if (step === 'join a page') writer.transaction(await joiner.loadPage())
  else if (step === 'copy') await store.copy(`${path}.copy`)
  else if (step === 'compact') await store.compact(true)
  else writer.transaction(() => write(Number(step)))
  await store.commit()
}
const pieces = TABLES.reduce<number>((sum, table) => sum + piecesIn(table), 0)
const { rocksdb } = createRequire(`${checkout}/server/`)('@harperfast/rocksdb-js').versions
await close()
console.log(JSON.stringify({ digests, pieces, rocksdb } satisfies Report))

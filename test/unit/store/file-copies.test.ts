import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { setImmediate } from 'node:timers/promises'
import test, { type ExecutionContext } from 'ava'
import { ThreadCheckpointer } from '../../../server/engine/store/checkpointer.ts'
import { Store } from '../../../server/engine/store/store.ts'
import { tempFolder } from '../../helpers/temp.ts'

const ROWS = 3000

/** Opens a file that takes several steps to copy. `write` gives all rows from `first` on the same text. */
async function largeFile(t: ExecutionContext) {
  const folder = await tempFolder(t)
  const store = new Store(join(folder, 'p.db'), 'p')
  const checkpointer = new ThreadCheckpointer()
  t.teardown(() => store.close())
  t.teardown(() => checkpointer.close())
  const write = (text: string, keys: Iterable<number>) => {
    const image = { json: JSON.stringify({ a: { S: text.padEnd(7000) } }), size: 7000 }
    store.writer.transaction(() => {
      for (const key of keys) store.writer.put(Buffer.from(`key ${key}`), image)
    })
    store.writer.commit()
  }
  write('first', Array(ROWS).keys())
  return { folder, store, checkpointer, write, to: join(folder, 'copy') }
}

test('a copy has the rows of one commit, although writes continue', async t => {
  const { folder, store, checkpointer, write, to } = await largeFile(t)
  let isCopied = false
  const copying = checkpointer.copy(store.path, to).finally(() => (isCopied = true))
  for (let round = 0; !isCopied; round++) {
    write(`round ${round}`, [0, ROWS - 1])
    await setImmediate()
  }
  await copying
  t.deepEqual(
    readdirSync(folder).filter(name => name.startsWith('copy')),
    ['copy'],
  )
  const copy = new Store(to, 'p')
  t.teardown(() => copy.close())
  const [first, middle, last] = [0, 1, ROWS - 1].map(key => copy.reader.get(Buffer.from(`key ${key}`))!.json)
  t.is(first, last)
  t.regex(middle!, /first/)
})

test('a compacted copy has no bytes of deleted rows', async t => {
  const { store, checkpointer, to } = await largeFile(t)
  store.writer.transaction(() => {
    for (let key = 0; key < ROWS; key++) store.writer.delete(Buffer.from(`key ${key}`))
  })
  store.writer.commit()
  await checkpointer.compact(store.path, to)
  t.false(readFileSync(to).includes('first'))
})

test('closing abandons a running copy', async t => {
  const { store, checkpointer, to } = await largeFile(t)
  const refused = t.throwsAsync(checkpointer.copy(store.path, to), { message: /abandoned/ })
  await checkpointer.close()
  await refused
})

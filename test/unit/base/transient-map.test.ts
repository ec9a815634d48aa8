import { execFile } from 'node:child_process'
import { promisify } from 'node:util'
import test from 'ava'
import { TransientMap } from '../../../server/base/collections/transient-map.ts'

const MODULE = new URL('../../../server/base/collections/transient-map.ts', import.meta.url)

test('a transient map keeps the order of its entries, which may be deleted during an iteration', t => {
  const map = new TransientMap<number, string>()
  for (const key of [3, 1, 2]) map.set(key, `first ${key}`)
  map.set(3, 'second')
  for (const [key, value] of map) if (value === 'first 1') map.delete(key)
  t.deepEqual([...map.keys(), ...map.values()], [3, 2, 'second', 'first 2'])
  t.deepEqual([map.size, map.has(1), map.get(1), map.has(2), map.get(2)], [2, false, undefined, true, 'first 2'])
  map.clear()
  t.deepEqual([...map], [])
})

test('minor collections free the deleted values of an old transient map', async t => {
  const program = `
    import { TransientMap } from ${JSON.stringify(MODULE)}
    const map = (globalThis.kept = new TransientMap())
    for (let i = 0; i < 3; i++) gc()
    const before = process.memoryUsage().arrayBuffers
    for (let i = 0; i < 1000; i++) {
      map.set(i, new ArrayBuffer(10_000))
      map.delete(i - 20)
    }
    for (let i = 0; i < 3; i++) gc({ type: 'minor' })
    process.stdout.write(String((process.memoryUsage().arrayBuffers - before) / 10_000))`
  const { stdout } = await promisify(execFile)(process.execPath, ['--expose-gc', '--input-type=module', '-e', program])
  // A plain Map keeps almost 500 buffers.
  t.true(Number.parseFloat(stdout) < 100, stdout)
})

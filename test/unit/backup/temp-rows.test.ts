import { Readable } from 'node:stream'
import test from 'ava'
import { TempRows } from '../../../server/services/backup/snapshots/temp-rows.ts'

test('temporary rows are found and listed across batches, with and without encryption', async t => {
  const keyOf = (json: string) => Buffer.from(json.padStart(4))
  const all = Array.from({ length: 1200 }, (_, n) => String(n))
  for (const rows of [new TempRows(), new TempRows(true)]) {
    for (const json of all.slice(1).reverse()) await rows.put(keyOf(json), json)
    await rows.put(keyOf('1'), undefined, 7)
    t.deepEqual(
      await rows.has(() => all.map(keyOf)),
      all.map(json => json !== '0'),
    )
    const [first, ...others] = await Readable.from(rows.rows()).toArray()
    t.deepEqual(first, { key: keyOf('1'), json: null, time: 7 })
    t.deepEqual(
      others.map(({ json }) => json),
      all.slice(2),
    )
    await rows.close()
  }
})

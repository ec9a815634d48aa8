import { Readable } from 'node:stream'
import test from 'ava'
import { TempRows } from '../../../server/services/backup/snapshots/temp-rows.ts'

test('temporary rows are filtered and listed across batches, with and without encryption', async t => {
  const keyOf = (json: string) => Buffer.from(json.padStart(4))
  const all = Array.from({ length: 1200 }, (_, n) => String(n))
  for (const rows of [new TempRows(), new TempRows(true)]) {
    for (const json of all.slice(1).reverse()) await rows.put(keyOf(json), json)
    await rows.put(keyOf('1'), undefined, 7)
    for (const json of ['0', '1']) await rows.remember(keyOf(json), 'é')
    t.deepEqual(await Readable.from(rows.filter(Readable.from(all), keyOf, 'absent')).toArray(), ['0'])
    const [first, ...others] = await Readable.from(rows.rows()).toArray()
    t.deepEqual(first, { key: keyOf('1'), json: null, before: 'é', time: 7 })
    t.deepEqual(
      others.map(({ json }) => json),
      all.slice(2),
    )
    await rows.close()
  }
})

import test from 'ava'
import { rowKey } from '../../../server/data/codec/key.ts'
import { RowFinder } from '../../../server/services/backup/snapshots/row-finder.ts'
import { Damaged, type ObjectRef, putVerified } from '../../../server/services/backup/snapshots/verified-objects.ts'
import { AwkwardStore } from '../../helpers/awkward-objects.ts'
import fc from '../../helpers/fast-check.ts'
import { item, PLAIN } from '../partition/fixtures.ts'

const keyOf = (n: number) => rowKey(PLAIN.key, item('p', n))
const jsonOf = (n: number) => JSON.stringify(item('p', n))

async function finderOf(objects: number[][]) {
  const store = new AwkwardStore()
  const refs: ObjectRef[] = []
  for (const rows of objects)
    refs.push(await putVerified(store, `${refs.length}`, Buffer.from(rows.map(n => `${jsonOf(n)}\n`).join(''))))
  const reads: string[] = []
  const get = store.get.bind(store)
  store.get = name => {
    reads.push(name)
    return get(name)
  }
  return { finder: new RowFinder(store, refs, PLAIN.key), reads }
}

test('ascending keys find exactly their rows, however the objects are cut', async t => {
  const numbers = fc.uniqueArray(fc.nat(60), { maxLength: 60, size: 'max' }).map(all => all.sort((a, b) => a - b))
  await fc.assert(
    fc.asyncProperty(
      numbers,
      fc.array(fc.nat(5), { maxLength: 25, size: 'max' }),
      numbers,
      async (rows, sizes, wanted) => {
        const left = [...rows]
        const { finder } = await finderOf([...sizes.map(size => left.splice(0, size)), left])
        for (const n of wanted) t.is(await finder.find(keyOf(n)), rows.includes(n) ? jsonOf(n) : undefined)
      },
    ),
    { numRuns: 60 },
  )
})

test('one key needs few objects, and all keys need each object once', async t => {
  const objects = Array.from({ length: 200 }, (_, n) => [2 * n, 2 * n + 1])
  const [one, all] = [await finderOf(objects), await finderOf(objects)]
  t.is(await one.finder.find(keyOf(301)), jsonOf(301))
  t.true(one.reads.length < 20)
  for (const n of objects.flat()) await all.finder.find(keyOf(n))
  t.is(all.reads.length, 200)
})

test('rows in another order are reported, and not taken for missing', async t => {
  for (const objects of [
    [[3, 1]],
    [
      [1, 3],
      [2, 6],
    ],
  ])
    await t.throwsAsync((await finderOf(objects)).finder.find(keyOf(5)), { instanceOf: Damaged })
})

import test from 'ava'
import { slices } from '../../../server/cluster/state/tables/table-partitions.ts'
import { placeOfHash, slicesBetween } from '../../../server/data/model/slices.ts'
import fc from '../../helpers/fast-check.ts'

const hash = fc.nat(40)
/** A table that is being deleted can have gaps. */
const someSlices = fc.tuple(fc.uniqueArray(hash), fc.uniqueArray(hash)).map(([bounds, gaps]) => {
  const sorted = bounds.toSorted((a, b) => a - b)
  return sorted.slice(1).flatMap((to, i) => (gaps.includes(to) ? [] : { id: `${i}`, from: sorted[i]!, to }))
})

test('a search finds the same slices as a comparison with each', t => {
  fc.assert(
    fc.property(someSlices, hash, hash, (all, first, last) => {
      const holder = all.findIndex(({ from, to }) => from <= first && first < to)
      t.is(placeOfHash(all, first), holder)
      const touched = all.filter(({ from, to }) => from <= last && to > first)
      t.deepEqual(slicesBetween(all, first, last), touched)
    }),
    { numRuns: 500 },
  )
})

test('a search among 16,000 slices reads at most 16 of them', t => {
  let reads = 0
  const counted = new Proxy(
    slices(16_000, () => ''),
    {
      get(all, name) {
        if (name !== 'length') reads += 1
        return Reflect.get(all, name)
      },
    },
  )
  t.is(placeOfHash(counted, 2 ** 32 - 1), 15_999)
  t.true(reads <= 16, `${reads}`)
})

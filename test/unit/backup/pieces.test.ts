import test from 'ava'
import { systemRandom } from '../../../server/base/random.ts'
import { slices } from '../../../server/cluster/state/tables/table-partitions.ts'
import { piecesOf, sendersOf } from '../../../server/services/backup/restores/pieces.ts'
import fc from '../../helpers/fast-check.ts'
import { tableRecord } from './fixtures.ts'

/** Each source partition has the given number of objects, of 1,000 bytes each. */
function manifestOf(sources: number[]) {
  const table = tableRecord({ partitions: slices(sources.length, systemRandom.uuid) })
  const parts = sources.map((objects, at) => {
    const rows = { name: 'index', size: 1, sha256: '', objects, bytes: 1000 * objects }
    return { partition: table.partitions[at]!.id, start: 0, scanned: 0, end: 0, rows, log: [] }
  })
  return { format: 2 as const, table, time: 0, parts }
}

function divided(sources: number[], targets: number, laterBytes = 0) {
  const manifest = manifestOf(sources)
  return piecesOf({ manifest, laterBytes }, slices(targets, systemRandom.uuid)).map(({ piece }) => piece)
}

test('the first pieces of one source partition go to different stores, unless its entries are too large', t => {
  const starts = (objects: number, laterBytes = 0) => divided([objects], 3, laterBytes).map(({ from }) => from)
  t.deepEqual(starts(90), [0, 30, 60])
  t.deepEqual(starts(1200), [0, 400, 800, 200, 600, 1000])
  t.deepEqual(starts(90, 40_000), [0, 45])
  t.deepEqual(starts(90, Number.POSITIVE_INFINITY), [0])
})

test('each object is in one piece, and one piece of each part has the changed items', t => {
  const sources = fc.array(fc.oneof(fc.nat(3), fc.nat(3000)), { minLength: 1, maxLength: 5 })
  fc.assert(
    fc.property(sources, fc.integer({ min: 1, max: 30 }), (counts, targets) => {
      const pieces = divided(counts, targets).sort((a, b) => a.from - b.from)
      for (const [number, objects] of counts.entries()) {
        const own = pieces.filter(({ part }) => part === number)
        t.deepEqual([0, ...own.map(({ to }) => to)], [...own.map(({ from }) => from), objects])
        t.is(own.filter(({ to }) => to === objects).length, 1)
      }
    }),
  )
})

test('a new partition waits for exactly the pieces of the source partitions that it overlaps', t => {
  const sourcesOf = (objects: number[], count: number) => {
    const [manifest, targets] = [manifestOf(objects), slices(count, systemRandom.uuid)]
    const pieces = piecesOf({ manifest }, targets).map(({ piece }) => piece)
    const { groups, after } = sendersOf(manifest, pieces, targets)
    return after.map(parts =>
      groups
        .filter(group => parts.includes(group))
        .sort()
        .join(''),
    )
  }
  t.deepEqual(sourcesOf([1, 0, 1], 3), ['0', '1', '2'])
  t.deepEqual(sourcesOf([1, 1, 1], 2), ['01', '12'])
  t.deepEqual(sourcesOf([9, 1], 4), ['00', '00', '1', '1'])
})

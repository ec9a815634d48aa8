/** Checks that searches find exactly the table's items, and that every replica has its vectors in memory. */
import { isDeepStrictEqual } from 'node:util'
import { encodeFloats } from '../../../server/data/codec/vector-row.ts'
import type { Item } from '../../../server/data/model/item.ts'
import { type TableRecord, vectorIndexesOf } from '../../../server/data/model/table.ts'
import { TABLES } from '../../../server/ports/metadata/keys.ts'
import { TABLE } from '../requests.ts'
import { isConsistent, matches, type SearchResult, searchInput, type VectorSetup } from '../vectors.ts'
import type { World } from '../world.ts'
import type { CheckContext } from './checks.ts'
import { scan } from './indexes.ts'

/** No run has more items with a vector. */
const ALL = 100

/** A search prints the number 1 of a vector as `1.0`. */
const textsOf = (items: Item[]) =>
  items.map(({ p, v, rank, point }) => JSON.stringify([p, v, rank, point?.L?.map(({ N }) => Number(N))])).sort()

export function checkVectors(world: World, { isHashed }: VectorSetup, looking: CheckContext): void {
  const tables = world.metadata.list(TABLES).map(({ value }) => JSON.parse(value) as TableRecord)
  const [index] = tables.flatMap(vectorIndexesOf)
  // A fault may have prevented the creation of a late index.
  if (!index) return
  looking.wait(
    'the server knows that the vector index is active',
    () => looking.ask('DescribeTable', { TableName: TABLE }).Table.VectorIndexes?.[0].IndexStatus === 'ACTIVE',
  )
  const items = scan(looking)
  const owners = isHashed ? new Set(items.flatMap(({ owner }) => owner?.S ?? [])) : [undefined]
  for (const owner of owners) {
    const search = { point: [0, 0], owner }
    looking.wait(`a search for the owner ${owner} finds what the table has`, () => {
      const results: SearchResult[] = looking.ask('SearchVectors', searchInput(TABLE, search, ALL)).SearchResults
      const wanted = scan(looking).filter(item => matches(search, item))
      return (
        isConsistent(search, results) && isDeepStrictEqual(textsOf(results.map(({ Item }) => Item)), textsOf(wanted))
      )
    })
  }
  const request = { vector: encodeFloats(Float32Array.of(0, 0)), topK: ALL }
  for (const { id } of index.partitions) {
    let found: number[] = []
    looking.wait(`every replica of ${id} finds all of its rows`, () => {
      const replicas = [...world.nodes.values()].flatMap(({ host }) => host.replica(id) ?? [])
      looking.run('the replicas search', async () => {
        found = await Promise.all(
          replicas.map(replica =>
            replica.search(request).then(
              ({ length }) => length,
              () => -1,
            ),
          ),
        )
      })
      const rows = replicas.find(({ leader }) => leader)?.leader?.statistics().items
      return rows !== undefined && found.every(count => count === rows)
    })
  }
}

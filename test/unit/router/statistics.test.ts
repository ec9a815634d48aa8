/** Table statistics are the sums of the leaders' reports. */
import test from 'ava'
import { systemRandom } from '../../../server/base/random.ts'
import { TableCatalog } from '../../../server/cluster/router/table-catalog.ts'
import type { Database } from '../../../server/cluster/state/database.ts'
import type { PartitionLeader } from '../../../server/cluster/state/leaders.ts'
import { onOneNode } from '../../../server/cluster/state/tables/placement.ts'
import { dynamo } from '../../../server/data/model/errors.ts'
import type { PartitionSlice, TableRecord } from '../../../server/data/model/table.ts'
import { LocalMetadata } from '../../../server/ports/metadata/local/local.ts'
import { collectionMetrics } from '../../../server/services/dynamodb/items/collection.ts'
import { S, table } from '../../helpers/table-records.ts'
import { clock } from '../replica/fakes.ts'

const HALF = 2 ** 31
const GIGABYTE = 2 ** 30
const slice = (id: string, from: number, to: number): PartitionSlice => ({ id, from, to })

/** Creates a table with two partitions and an index of 2 GB each. The partition `full` fails to report. */
function given(full?: string) {
  const asked: string[] = []
  const statistics = (id: string) => async () => {
    asked.push(id)
    if (id === full) throw dynamo('ThrottlingException', 'too much under way')
    return { items: 1, bytes: 2 * GIGABYTE, local: { byL: { items: 1, bytes: GIGABYTE } } }
  }
  const leaders = { find: (id: string) => ({ statistics: statistics(id) }) as unknown as PartitionLeader }
  const ports = { metadata: new LocalMetadata(':memory:', systemRandom), leaders, clock, random: systemRandom }
  const tables = new TableCatalog(ports, { account: '123456789012', region: 'test' }, onOneNode('n', 1))
  const plain = table('T', 'pk', { local: { byL: { key: 'pk l' } }, global: { byG: { key: 'g' } } })
  const record: TableRecord = {
    ...plain,
    partitions: [slice('low', 0, HALF), slice('high', HALF, 2 ** 32)],
    globalIndexes: [{ ...plain.globalIndexes[0]!, partitions: [slice('index', 0, 2 ** 32)] }],
  }
  return { tables, record, asked }
}

test('partitions that fail to report are left out, and may not have reached their indexes', async t => {
  const { tables, record } = given('high')
  t.deepEqual(await tables.statistics(record), {
    table: { items: 1, bytes: 2 * GIGABYTE },
    indexes: { byL: { items: 1, bytes: GIGABYTE }, byG: { items: 1, bytes: 2 * GIGABYTE } },
    indexesLag: true,
  })
})

test('an item collection is measured in its own partition, and a failure does not fail the write', async t => {
  const { tables, record, asked } = given('high')
  const found = new Set<string>()
  for (let i = 0; i < 20; i++) {
    const metrics = JSON.parse(await collectionMetrics({ tables } as unknown as Database, record, { pk: S(`${i}`) }))
    t.deepEqual(metrics.ItemCollectionKey, { pk: S(`${i}`) })
    found.add(`${asked.at(-1)} ${metrics.SizeEstimateRangeGB}`)
  }
  t.is(asked.length, 20)
  t.deepEqual([...found].sort(), ['high 0,1', 'low 0,3'])
})

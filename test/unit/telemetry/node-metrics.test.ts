import test from 'ava'
import { type PartitionSources, partitionMetrics } from '../../../server/telemetry/node-metrics.ts'

test('a table that goes while metrics are printed has none', async t => {
  const tables = { list: () => ['Gone'], find: () => undefined }
  const definitions = partitionMetrics({ tables, expired: () => new Map() } as unknown as PartitionSources)
  const ofTables = definitions.filter(({ labels }) => labels?.includes('table'))
  t.is(ofTables.length, 2)
  for (const { read } of ofTables) t.deepEqual([...(await read())], [])
})

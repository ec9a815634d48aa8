import test from 'ava'
import { silent } from '../../../server/base/logger.ts'
import { systemRandom } from '../../../server/base/random.ts'
import { partitionKey } from '../../../server/cluster/state/records.ts'
import type { HostedPartition } from '../../../server/cluster/storage-node/hosting/hosted-partition.ts'
import { logWatch } from '../../../server/cluster/storage-node/tasks/log-watch.ts'
import { LocalMetadata } from '../../../server/ports/metadata/local/local.ts'
import { ManualClock } from '../../helpers/manual-clock.ts'

/** Returns the partitions that are named in errors during a minute in which all of `ids` lack their logs. */
async function reported(metadata: LocalMetadata, ids: string[]) {
  const clock = new ManualClock()
  const named: string[] = []
  const logger = { ...silent, error: (fields: object) => void named.push((fields as { partition: string }).partition) }
  const hosted = ids.map(id => ({ id, lacksLog: true }) as HostedPartition)
  const watch = logWatch(() => hosted, { clock, logger, metadata })
  watch.start()
  await clock.advance(60_000)
  watch.stop()
  return named
}

test('a lost log is reported once, and that of a deleted partition is not', async t => {
  const metadata = new LocalMetadata(':memory:', systemRandom)
  await metadata.commit({ guards: [], puts: [{ key: partitionKey('kept'), value: '{}' }] })
  t.deepEqual(await reported(metadata, ['deleted']), [])
  t.deepEqual(await reported(metadata, ['deleted', 'kept']), ['kept'])
})

test('a lost log is reported while the metadata is unavailable', async t => {
  const metadata = new LocalMetadata(':memory:', systemRandom)
  metadata.get = () => Promise.reject(new Error('etcd is away'))
  t.deepEqual(await reported(metadata, ['any']), ['any'])
})

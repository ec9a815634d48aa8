/**
 * `npm run bench -- metadata` creates, splits, changes and deletes a large table in three members of etcd, which have the
 * chart's limits for a request. The storage nodes are modelled, so the times are those of etcd and the controller alone.
 */
import { parseArgs } from 'node:util'
import { binariesHere } from '../scripts/cluster/binaries.ts'
import { EtcdCluster } from '../scripts/cluster/etcd.ts'
import { freePorts } from '../scripts/cluster/ports.ts'
import { liveLargeTable } from '../scripts/harness/large-table.ts'
import { systemClock } from '../server/base/clock.ts'
import { EtcdMetadata } from '../server/ports/metadata/etcd/etcd.ts'
import { atLeast } from './options.ts'
import { drop, makeFolder, unpin } from './process.ts'
import { table } from './report.ts'

/** The table and each of its two indexes have this many partitions. */
const { values } = parseArgs({ options: { partitions: { type: 'string', default: '4000' } } })
const partitions = atLeast('--partitions', values.partitions, 8)
const megabytes = (bytes: number) => (bytes / 1e6).toFixed(1)

unpin()
const folder = await makeFolder()
const etcd = new EtcdCluster({ binary: binariesHere().etcd, folder, port: await freePorts(6) })
const metadata = new EtcdMetadata({ endpoints: etcd.urls, prefix: 'tavola/', leaseSeconds: 5, clock: systemClock })
try {
  await etcd.start()
  const lines = (await liveLargeTable(metadata, partitions)).map(cost => [
    cost.step,
    cost.seconds.toFixed(1),
    ...[cost.commits, cost.operations].map(String),
    ...[cost.bytes, cost.recordBytes].map(megabytes),
    String(cost.schemas),
  ])
  const largest = ['Most operations', 'Largest commit, MB', 'Largest record, MB']
  console.log(table(['Step', 'Seconds', 'Commits', ...largest, 'Schemas adopted'], lines))
} finally {
  await metadata.close()
  await etcd.stop()
  await drop(folder)
}

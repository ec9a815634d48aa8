/** The choices of `npm run campaign`. Each file begins with its options. */
import type { Choices } from './choice.ts'

const run = (file: string) => `sh scripts/packages && node test/campaigns/${file}`
const onCluster = (file: string) => `sh scripts/fetch cluster && ${run(file)}`

export const CAMPAIGNS: Choices = {
  crash: [onCluster('crash.ts'), 'Items, transactions, streams, triggers, copies and bulk puts survive kills.'],
  backups: [
    `sh scripts/fetch cluster s3 && ${run('backups.ts')}`,
    'A large import, backup and restore continue after kills and splits.',
  ],
  'table-copy': [run('table-copy.ts'), 'tavola copy moves a table and moves it back under faults.'],
  markers: [onCluster('markers.ts'), 'No file of a secured cluster has a value, a partition key or a secret.'],
  partiql: [run('partiql.ts'), 'Statements and the equivalent requests have the same results.'],
  fuzz: [run('fuzz.ts'), 'Malformed requests get proper errors.'],
  faults: [
    `sh scripts/fetch cluster fuse && ${run('faults.ts')}`,
    'A cluster survives process, network and disk faults.',
  ],
  space: [
    onCluster('space.ts'),
    'Full disks, a full NATS and a full etcd refuse growth, and service returns by itself.',
  ],
  sites: [onCluster('sites.ts'), 'A cluster in three distant sites loses no write when one dies or is cut off.'],
  disasters: [onCluster('disasters.ts'), 'tavola recover brings a cluster back from each disaster.'],
  logs: [onCluster('logs.ts'), 'Both cluster logs fence deposed writers.'],
  'slow-disk': [run('slow-disk.ts'), 'The request thread does not wait for a throttled or frozen disk.'],
  upgrade: [onCluster('upgrade.ts'), 'Rolling upgrades and rollbacks fail no request.'],
  trouble: [
    `sh scripts/fetch kubectl kubelet s3 && ${run('trouble.ts')}`,
    'Two teams work through an upgrade, a drain and failures on real kubelets.',
  ],
  leaks: [
    `sh scripts/fetch cluster disks && ${run('leaks.ts')}`,
    'Requests, moves, tables, backups and rotations leave nothing behind.',
  ],
  kcl: [run('kcl.ts'), 'The Kinesis Client Library gets every change once and in order.'],
  growth: [run('growth.ts'), 'A table grows and shrinks under load.'],
  'scale-out': [
    onCluster('scale-out.ts'),
    'Storage nodes and NATS servers are added and removed without a failed request.',
  ],
  soak: [run('soak.ts'), 'Memory, disk use and latency stay stable.'],
}

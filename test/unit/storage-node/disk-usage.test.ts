import test from 'ava'
import type { HostedPartition } from '../../../server/cluster/storage-node/hosting/hosted-partition.ts'
import { diskUsage } from '../../../server/cluster/storage-node/tasks/disk-usage.ts'
import { ManualClock } from '../../helpers/manual-clock.ts'

const MIB = 1024 * 1024

function given(count: number) {
  const clock = new ManualClock()
  const replicas = Array.from({ length: count }, () => ({ space: { bytes: 0 }, suspension: { isSuspended: false } }))
  const hosted = replicas.map((replica, i) => ({ id: String(i), replica }) as unknown as HostedPartition)
  const measured: string[][] = []
  diskUsage(() => hosted, { clock, stores: { measure: async partitions => void measured.push(partitions) } }).start()
  const round = () => clock.advance(2000).then(() => measured.pop()?.map(Number))
  return { replicas, round }
}

test('open stores take turns, and the free space is also measured without any', async t => {
  const { replicas, round } = given(7)
  replicas[1]!.suspension.isSuspended = true
  t.deepEqual(await round(), [0, 2, 3, 4])
  t.deepEqual(await round(), [5, 6, 0, 2])
  t.deepEqual(await round(), [3, 4, 0, 2])
  for (const { suspension } of replicas) suspension.isSuspended = true
  t.deepEqual(await round(), [])
})

test('a store that has grown or shrunk by a mebibyte does not wait for its turn', async t => {
  const { replicas, round } = given(500)
  const isMeasuredAt = async (bytes: number) => {
    replicas[400]!.space.bytes = bytes
    return (await round())!.includes(400)
  }
  const results = []
  for (const mib of [0.6, 1.2, 1.8, 0.1]) results.push(await isMeasuredAt(mib * MIB))
  t.deepEqual(results, [false, true, false, true])
})

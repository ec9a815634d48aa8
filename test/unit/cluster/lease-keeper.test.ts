/** A process holds one lease at a time. A leaked second lease would keep its keys forever. */

import test from 'ava'
import { until } from '../../../scripts/harness/wait.ts'
import { sleep } from '../../../server/base/clock.ts'
import { silent } from '../../../server/base/logger.ts'
import { LeaseKeeper } from '../../../server/cluster/state/lease-keeper.ts'
import type { Lease, Metadata } from '../../../server/ports/metadata/metadata.ts'
import { clock } from '../replica/fakes.ts'

type FakeLease = Lease & { end(): void; isRevoked: boolean }

function fakeLease(id: string): FakeLease {
  const lost = new AbortController()
  return {
    id,
    lost: lost.signal,
    isRevoked: false,
    validUntil: () => (lost.signal.aborted ? 0 : Number.POSITIVE_INFINITY),
    end: () => lost.abort(),
    async revoke() {
      this.isRevoked = true
      lost.abort()
    },
  }
}

/** `late` says for each granted lease whether it arrives already expired. */
function leases(late: boolean[]) {
  const granted: FakeLease[] = []
  const metadata = {
    async lease() {
      const lease = fakeLease(`lease-${granted.length}`)
      if (late[granted.length]) lease.end()
      granted.push(lease)
      return lease
    },
  } as Partial<Metadata> as Metadata
  return { granted, leaseKeeper: new LeaseKeeper(metadata, clock, silent) }
}

for (const late of [
  [false, true, false],
  [false, true, true, false],
  [true, true, false],
])
  test(`one lease is held, though some come too late: ${late}`, async t => {
    const { granted, leaseKeeper } = leases(late)
    const told: (string | undefined)[] = []
    leaseKeeper.watch(lease => told.push(lease?.id))
    await leaseKeeper.start()
    granted[0]!.end()
    const last = late.length - 1
    await until(() => leaseKeeper.lease?.id === `lease-${last}`)
    await sleep(clock, 20)
    t.is(granted.length, late.length)
    t.deepEqual(told, ['lease-0', undefined, `lease-${last}`])
    for (const lease of granted.slice(0, -1)) t.true(lease.isRevoked)
    t.false(granted[last]!.isRevoked)
    await leaseKeeper.stop()
    t.true(granted[last]!.isRevoked)
  })

test('a lost lease is revoked only after its leaders have stepped down', async t => {
  const { granted, leaseKeeper } = leases([])
  await leaseKeeper.start()
  let wasRevoked: boolean | undefined
  leaseKeeper.watch(() => (wasRevoked ??= granted[0]!.isRevoked))
  granted[0]!.end()
  t.deepEqual([wasRevoked, granted[0]!.isRevoked], [false, true])
  await leaseKeeper.stop()
})

import test from 'ava'
import { InvariantViolation } from '../../../server/base/invariant.ts'
import { checkTimeouts, etcdTimeouts, networkTimeouts } from '../../../server/base/network/network-timeouts.ts'

test('a local network has the timeouts that the manual states', t => {
  t.like(networkTimeouts({}), { leaseSeconds: 2, leaderWaitMs: 5000, nodeCallMs: 10_000, slowNodeMs: 200 })
  t.deepEqual(etcdTimeouts({}), { heartbeatMs: 100, electionMs: 500 })
})

test('at every distance, a lease outlasts an election of etcd, and a request outlasts a lease', t => {
  for (let roundTripMs = 0; roundTripMs <= 100; roundTripMs++) {
    const { leaseSeconds, leaseRenewalMs, leaderWaitMs } = networkTimeouts({ roundTripMs })
    const { electionMs } = etcdTimeouts({ roundTripMs })
    t.true(electionMs >= 10 * roundTripMs)
    // A member waits for up to twice the timeout before it calls an election.
    t.true(leaseSeconds * 1000 >= 2 * electionMs + leaseRenewalMs - 2 * roundTripMs, `${roundTripMs} ms`)
    t.true(leaderWaitMs > leaseSeconds * 1000 + 3 * electionMs)
  }
})

test('timeouts that do not fit together are a broken invariant', t => {
  const distance = { roundTripMs: 100 }
  for (const [change, message] of [
    [{ leaseSeconds: 2 }, /outlast an election/],
    [{ leaseRenewalMs: 5000 }, /outlast a renewal/],
    [{ leaderWaitMs: 8000 }, /dead leader's lease/],
    [{ natsRequestMs: 8000 }, /two appends/],
  ] as const) {
    const check = (): void => checkTimeouts(distance, { ...networkTimeouts(distance), ...change })
    t.throws(check, { instanceOf: InvariantViolation, message })
  }
})

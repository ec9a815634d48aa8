/**
 * The timeouts that depend on the distance between zones. Each is its value for a local network, plus the round trips
 * that its operation can need.
 */

import { invariant } from '../invariant.ts'

/** The limit of `--round-trip-ms`. */
export const MAX_ROUND_TRIP_MS = 100

export type Distance = {
  /** The longest round trip between two zones. Without it, they share a local network. */
  roundTripMs?: number
}

export function networkTimeouts({ roundTripMs: trip = 0 }: Distance) {
  return {
    /** A lease outlasts an election of etcd, which takes up to 20 round trips, and a renewal at a dead member. */
    leaseSeconds: 2 + Math.round((30 * trip) / 1000),
    /** A renewal goes to a member, and from there to etcd's leader. */
    leaseRenewalMs: 1000 + 2 * trip,
    /** A call may have to connect first, and then goes through a member and the leader to a majority. */
    etcdCallMs: 2000 + 5 * trip,
    /** An append to a log in etcd is sent again after this time. */
    etcdResendMs: 400 + 3 * trip,
    natsRequestMs: 2000 + 5 * trip,
    /** A storage node that is silent for this long counts as slow. A write can wait for two appends. */
    slowNodeMs: 200 + 4 * trip,
    /** Another replica gets this long to state its progress, which includes the handshakes of TCP, TLS and HTTP. */
    replicaAnswerMs: 300 + 4 * trip,
    /** The head start of each replica over the next one in an election. */
    electionRankMs: 150 + 2 * trip,
    /** A request waits this long for a leader. Across sites, that covers the loss of one. */
    leaderWaitMs: 5000 + 100 * trip,
    /** A call to a storage node can wait for the election of its log's leader. */
    nodeCallMs: 10_000 + 50 * trip,
  }
}

/**
 * The settings that etcd needs, in milliseconds. The chart computes the same. Heartbeats are most of the work of an idle
 * etcd, which requires at least five of them per election timeout.
 */
export function etcdTimeouts({ roundTripMs = 0 }: Distance): { heartbeatMs: number; electionMs: number } {
  return { heartbeatMs: Math.max(100, roundTripMs), electionMs: Math.max(500, 10 * roundTripMs) }
}

/** Work on a storage node that must end before its caller gives up is compared with this time. */
export const SHORTEST_CALL_MS: number = networkTimeouts({}).nodeCallMs

/**
 * A lease must outlast the loss of etcd's leader. A member waits for up to two timeouts before it calls an election, and
 * the renewal then needs a second.
 */
export function shortestLeaseSeconds(distance: Distance): number {
  return Math.ceil((2 * etcdTimeouts(distance).electionMs) / 1000) + 1
}

/** Errors: InvariantViolation if the timeouts do not fit together at this distance. */
export function checkTimeouts(distance: Distance, timeouts = networkTimeouts(distance)): void {
  const { leaseSeconds, leaseRenewalMs, leaderWaitMs, nodeCallMs } = timeouts
  const { heartbeatMs, electionMs } = etcdTimeouts(distance)
  const leaseMs = 1000 * leaseSeconds
  invariant(electionMs >= 5 * heartbeatMs, 'etcd requires five heartbeats in an election timeout')
  invariant(leaseSeconds >= shortestLeaseSeconds(distance), 'a lease must outlast an election of etcd')
  invariant(leaseMs > leaseRenewalMs, 'a lease must outlast a renewal at a dead member')
  invariant(leaderWaitMs > leaseMs + 3 * electionMs, "a request must outlast a dead leader's lease and an election")
  invariant(timeouts.etcdResendMs < timeouts.etcdCallMs, 'an append must be sent again before its call ends')
  invariant(nodeCallMs > 2 * timeouts.natsRequestMs, 'a call must outlast the two appends that a write can wait for')
  invariant(nodeCallMs >= SHORTEST_CALL_MS, 'no distance may shorten a call')
}

for (let roundTripMs = 0; roundTripMs <= MAX_ROUND_TRIP_MS; roundTripMs++) checkTimeouts({ roundTripMs })

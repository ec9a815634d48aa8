/**
 * The timeouts that depend on the distance between zones. Each is its value for a local network, plus the round trips
 * that its operation can need.
 */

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

/**
 * The limits of the port. The limits of an account apply on each API server, except for the number of its consumers.
 */

const KB = 1024
const MB = 1024 * KB

/** The limits of a connection that has not logged in. */
export const GUESTS = {
  total: 1024,
  perAddress: 128,
  /** Each new connection costs a TLS handshake, and perhaps an audit entry. */
  perAddressAndSecond: 50,
  burstMs: 4000,
  loginMs: 5000,
}

export const CONNECTION = {
  lineBytes: 4 * KB,
  /** The headers and the body of one request. */
  payloadBytes: 16 * KB,
  subscriptions: 256,
  pingAfterMs: 30_000,
  silentMs: 120_000,
  /** A client is disconnected if the data that it has not read does not shrink for this long. */
  stalledMs: 30_000,
}

export const ACCOUNT = {
  connections: 100,
  pulls: 256,
  unreadBytes: 32 * MB,
  /** The defaults of `--quota-changes` and `--quota-consumers`. */
  changesPerSecond: 500,
  consumers: 100,
  /** A change counts once for each part of this size. */
  changeBytes: 4 * KB,
  /**
   * NATS syncs a consumer's state once for whatever reaches it together: a pull, some deliveries or some
   * acknowledgements. Such a batch counts as this many changes, because the syncs are what slows down the logs.
   */
  changesPerBatch: 25,
  /** Deliveries that are further apart belong to different batches. */
  batchGapMs: 2,
  /** The most acknowledgements that may wait for their turn and, below, the most consumers to which they may belong. */
  waitingAcks: 20_000,
  waitingAckBatches: 256,
  /** A change needs at most a pull, an acknowledgement and a subscription. */
  framesPerChange: 3,
  /** A frame counts once more for each part of this size. */
  frameBytes: KB,
}

/** The unread data of all accounts together. */
export const UNREAD_BYTES = 128 * MB

/** A request above such a rate waits for up to `waitMs`, and is otherwise refused. */
export type Rate = { perSecond: number; burst: number; waitMs: number }

/** Requests for descriptions and lists. JetStream has one queue for them, which the logs use too. */
export const LOOKUPS: Rate = { perSecond: 20, burst: 300, waitMs: 2000 }
/** Creations, updates and deletions of consumers. Each is an entry in the log of JetStream's own metadata. */
export const CONSUMER_CHANGES: Rate = { perSecond: 2, burst: 20, waitMs: 2000 }
/** Refusals, each of which is an audit entry. The connection pauses above this rate. */
export const REFUSALS = { perSecond: 20, burst: 100 }

/**
 * The port serves a pull in rounds, each of which is one pull from NATS. A round asks for as many changes as are
 * expected to fill `bytes`. `maxBytes` protects the memory if they are much larger, and a repeated change of unknown
 * size is assumed to have `unknownBytes`.
 */
export const ROUND = { changes: 100, bytes: 128 * KB, maxBytes: 16 * MB, unknownBytes: MB, waitMs: 15_000 }

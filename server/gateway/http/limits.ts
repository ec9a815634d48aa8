/** The limits of the HTTP front end. The lean path and node:http share them. */
export const MIB = 1024 * 1024

export const MAX_HEADER_BYTES = 16 * 1024

/** The limit applies to a request body both as sent and as decompressed. */
export const MAX_BODY_BYTES = 16 * MIB

/** Bodies up to this size are outside the memory budget, so they never wait for large ones. */
export const SMALL_BODY_BYTES = 64 * 1024

/** Milliseconds, under the names that node:http uses. */
export const TIMEOUTS = {
  headersTimeout: 20_000,
  requestTimeout: 120_000,
  /** Load balancers keep idle connections for a minute. They must be the side that closes them. */
  keepAliveTimeout: 65_000,
  /** An idle connection stays open this much longer than announced, for requests that are already on their way. */
  keepAliveTimeoutBuffer: 1000,
  connectionsCheckingInterval: 1000,
}

export type Timeouts = typeof TIMEOUTS

/** The space of the service that stores a cluster's logs. */

export type LogSpace = {
  service: 'nats' | 'etcd'
  usedBytes: number
  /** The servers that are this full, if others have more room. */
  servers?: string[]
  /** It is undefined if the service does not tell, and none is configured. */
  limitBytes: number | undefined
}

export interface LogSpaceReader {
  /** Returns undefined if the service does not answer. It may be called often, and caches its result. */
  read(): Promise<LogSpace | undefined>
  close?(): Promise<void>
}

/** NATS compacts a block only when less than half of it is live, so logs that share a stream take up to twice their size. */
export const LOG_OVERHEAD = 2

/** The state of a service that needs a majority of its members, such as etcd or NATS, as one process sees it. */

/** A member is `behind` if it runs but cannot vote for new entries yet, and `unknown` if it could not be asked. */
export type QuorumMember = { name: string; state: 'up' | 'down' | 'behind' | 'unknown' }

export type Quorum = {
  service: 'etcd' | 'NATS'
  members: QuorumMember[]
  /** How many more members may fail. It is negative without a majority. */
  spare: number
  hasLeader: boolean
}

/** A reading is reused for this long. */
export const QUORUM_CACHE_MS = 2000

/** Members that could not be asked count as up, so the result is then an upper bound. */
export function spareOf(members: QuorumMember[]): number {
  const usable = members.filter(({ state }) => state === 'up' || state === 'unknown')
  return usable.length - (Math.floor(members.length / 2) + 1)
}

export function isAvailable({ spare, hasLeader }: Quorum): boolean {
  return spare >= 0 && hasLeader
}

export function isComplete({ members }: Quorum): boolean {
  return members.every(({ state }) => state !== 'unknown')
}

/** Returns the host and port of a URL, without the credentials that it may contain. */
export function addressOf(url: string): string {
  return url.replace(/^\w+:\/\//, '').replace(/^.*@/, '')
}

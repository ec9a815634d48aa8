/** The state of a service that needs a majority of its members, such as etcd or NATS, as one process sees it. */

/** A member is `behind` if it runs but cannot vote for new entries yet, and `unknown` if it could not be asked. */
export type QuorumMember = {
  name: string
  state: 'up' | 'down' | 'behind' | 'unknown'
  /** The NATS server is `down` because it runs without JetStream. */
  isStopped?: boolean
}

/** The servers `names` believe that their cluster has `count` members. */
export type MemberCount = { count: number; names: string[] }

export type Quorum = {
  service: 'etcd' | 'NATS'
  members: QuorumMember[]
  /** How many more members may fail. It is negative without a majority. */
  spare: number
  hasLeader: boolean
  /** It is present if the servers do not form one cluster. */
  disagreement?: MemberCount[]
  /** The zones of the NATS servers, including those that are down now, as far as they are known. */
  zones?: string[]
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

export function disagreementText(counts: MemberCount[]): string {
  const clauses = counts.map(({ count, names }) => `${count} according to ${names.join(', ')}`)
  return `the NATS servers disagree about the members of their cluster: it has ${clauses.join(', and ')}`
}

/** Returns the host and port of a URL, without the credentials that it may contain. */
export function addressOf(url: string): string {
  return url.replace(/^\w+:\/\//, '').replace(/^.*@/, '')
}

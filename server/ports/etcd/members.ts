/** Finds out which members of etcd are up. A member answers both requests by itself, so they need no majority. */
import type { Etcd3, IMember } from 'etcd3'
import { addressOf, type Quorum, type QuorumMember, spareOf } from '../../base/network/quorum.ts'

/** etcd refuses proposals at a member that has this many committed entries left to apply. */
const BEHIND_ENTRIES = 5000

export class MemberReader {
  readonly #endpoints: string[]
  /** The last known voting members. They provide the names while nobody answers. */
  #voters: IMember[] = []

  constructor(endpoints: string[]) {
    this.#endpoints = endpoints
  }

  /** `clients` has one client per endpoint. It never rejects, because a failed request is itself the finding. */
  async read(clients: readonly Etcd3[]): Promise<Quorum> {
    const results = await Promise.allSettled(clients.map(ask))
    const answers = results.flatMap(result => (result.status === 'fulfilled' ? result.value : []))
    const [newest] = answers.toSorted((a, b) => b.applied - a.applied)
    if (newest) this.#voters = newest.members.filter(({ isLearner }) => !isLearner)
    // With fewer endpoints than members, as behind a load balancer, a member may simply not have been asked.
    const wereAllAsked = clients.length >= this.#voters.length && answers.length < clients.length
    const stateOf = ({ ID }: IMember): QuorumMember['state'] => {
      const answer = answers.find(({ id }) => id === ID)
      if (!answer) return wereAllAsked || !newest ? 'down' : 'unknown'
      const isCutOff = !answer.hasLeader && answers.some(({ hasLeader }) => hasLeader)
      return isCutOff || answer.committed - answer.applied > BEHIND_ENTRIES ? 'behind' : 'up'
    }
    const members: QuorumMember[] =
      this.#voters.length === 0
        ? this.#endpoints.map(url => ({ name: addressOf(url), state: 'down' }))
        : // A member has no name until its first start.
          this.#voters.map(voter => ({ name: voter.name || addressOf(voter.peerURLs[0]!), state: stateOf(voter) }))
    members.sort((a, b) => (a.name < b.name ? -1 : 1))
    return { service: 'etcd', members, spare: spareOf(members), hasLeader: answers.some(({ hasLeader }) => hasLeader) }
  }
}

async function ask(client: Etcd3) {
  const [status, { members }] = await Promise.all([client.maintenance.status(), client.cluster.memberList({})])
  return {
    id: status.header.member_id,
    hasLeader: String(status.leader) !== '0',
    committed: Number(status.raftIndex),
    applied: Number(status.raftAppliedIndex),
    members,
  }
}

/**
 * Chooses the replica from which a partition continues. Replicas usually differ only in how far they are. If they have
 * diverged, they have different histories, and one of them must be given up.
 */

import { chain } from '../rpc/methods/replicas.ts'
import type { OpenFacts } from '../state/installation/recovery-calls.ts'
import type { RecoveryDeps } from './survey.ts'

export type OpenReplica = OpenFacts & { node: string; address: string }

/** `dissenters` are the nodes whose entries are not part of the chosen history. */
export type History = { best: OpenReplica; dissenters: string[] }

/**
 * Returns the history that most replicas share. A tie goes to the later leader, and then to the higher position.
 * Errors: those of a call to a node.
 */
export async function chooseHistory(
  { id, halted }: { id: string; halted?: string },
  replicas: OpenReplica[],
  { client }: Pick<RecoveryDeps, 'client'>,
): Promise<History | undefined> {
  const contains = async (longer: OpenReplica, shorter: OpenReplica) => {
    if (shorter.position > longer.position) return false
    if (shorter.position === 0) return true
    if (shorter.position === longer.position) return shorter.chain === longer.chain
    const hash = await client.ask(longer.address, chain, id, shorter.position)
    // A replica that is too far behind to be compared is suspected only if the partition is known to have diverged.
    return hash === undefined ? halted === undefined : hash === shorter.chain
  }
  const histories: History[] = []
  for (const best of replicas) {
    const dissenters: string[] = []
    for (const other of replicas) if (!(await contains(best, other))) dissenters.push(other.node)
    histories.push({ best, dissenters })
  }
  const byPreference = (a: History, b: History) =>
    a.dissenters.length - b.dissenters.length ||
    (b.best.epoch ?? 0) - (a.best.epoch ?? 0) ||
    b.best.position - a.best.position
  return histories.sort(byPreference)[0]
}

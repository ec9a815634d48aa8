/** Asks the replicas of a partition what they still have, and finds out whether that is everything. */

import { forEachAtOnce } from '../../base/async/concurrency.ts'
import { poll } from '../../base/async/retry.ts'
import { inspect } from '../rpc/methods/recovery.ts'
import { recordedEnd } from '../state/installation/log-ends.ts'
import type { ReplicaFacts } from '../state/installation/recovery-calls.ts'
import { partitionKey } from '../state/records.ts'
import { chooseHistory, type OpenReplica } from './histories.ts'
import type { RecordedPartition } from './lost-logs.ts'
import type { RecoveryDeps, Survivors } from './survey.ts'

export type PartitionSurvey = RecordedPartition & {
  /** The answers by node. */
  replicas: Map<string, ReplicaFacts>
  /** The replica from which the partition continues, unless none is open. */
  best: OpenReplica | undefined
  /** The nodes whose stores have another history than `best`. */
  dissenters: string[]
  /** Why `best` may lack entries of a lost log. */
  doubts: string[]
  /**
   * Whether `best` is known to have every entry that any process has acted on. A leader applies an entry before anything
   * depends on it, and any replica may have led last. So this holds if all replicas answer, and none has lost an entry.
   */
  hasAllEntries: boolean
}

/** With `hold`, the replicas of lost logs stay out of elections afterwards, so that their positions are final. */
export type SurveyMode = 'look' | 'hold'

/** The controller keeps working during a recovery. It may, for example, give up a merge and remove its child. */
export class PartitionRemoved extends Error {
  override name = 'PartitionRemoved'
}

export const CALLS_AT_ONCE = 16
const OPENING_CHECK_MS = 250
const OPENING_MS = 120_000

/**
 * Returns the surveys in the order of the partitions.
 * Errors: PartitionRemoved; those of the metadata and of `chooseHistory`.
 */
export async function surveyPartitions(
  partitions: RecordedPartition[],
  mode: SurveyMode,
  survivors: Survivors,
  deps: RecoveryDeps,
): Promise<PartitionSurvey[]> {
  const deadline = deps.clock.monotonic() + OPENING_MS
  const surveys: PartitionSurvey[] = []
  await forEachAtOnce(partitions.entries(), CALLS_AT_ONCE, async ([index, partition]) => {
    const replicas = await askReplicas(partition, mode, deadline, survivors, deps)
    surveys[index] = await conclude(partition, replicas, survivors, deps)
  })
  return surveys
}

/** The replicas of a lost log get until `deadline` to open. One that fails to answer counts as still opening. */
async function askReplicas(
  { record, isLost }: RecordedPartition,
  mode: SurveyMode,
  deadline: number,
  survivors: Survivors,
  { client, clock, metadata }: RecoveryDeps,
): Promise<Map<string, ReplicaFacts>> {
  const replicas = new Map<string, ReplicaFacts>()
  const ask = async (node: string) => {
    const survivor = survivors.get(node)
    if (!survivor) return
    await poll(clock, { pauseMs: OPENING_CHECK_MS, limitMs: deadline - clock.monotonic() }, async () => {
      const answer = client.ask(survivor.address, inspect, record.id, mode === 'hold' && isLost)
      const facts = await answer.catch((): ReplicaFacts => ({ state: 'opening' }))
      if (isLost && facts.state !== 'open' && !(await metadata.get(partitionKey(record.id))))
        throw new PartitionRemoved(`the partition ${record.id} has been removed`)
      replicas.set(node, facts)
      return facts.state !== 'opening' || !isLost
    })
  }
  await Promise.all(record.replicas.map(ask))
  return replicas
}

async function conclude(
  { record, version, schema, isLost }: RecordedPartition,
  replicas: Map<string, ReplicaFacts>,
  survivors: Survivors,
  deps: RecoveryDeps,
): Promise<PartitionSurvey> {
  const known = { record, version, schema, isLost, replicas }
  const open = record.replicas.flatMap(node => {
    const facts = replicas.get(node)
    const survivor = survivors.get(node)
    return survivor && facts?.state === 'open' ? { ...facts, node, address: survivor.address } : []
  })
  if (!isLost) {
    const [best] = open.toSorted((a, b) => b.position - a.position)
    return { ...known, best, dissenters: [], doubts: [], hasAllEntries: true }
  }
  const { best, dissenters = [] } = (await chooseHistory(record, open, deps)) ?? {}
  const wasLogLonger = (await recordedEnd(deps.metadata, record)) > (best?.position ?? 0)
  const doubts = record.replicas.flatMap(node => {
    const hasCrashed = survivors.get(node)?.hasCrashed === true
    const doubt = doubtAbout(node, replicas.get(node), dissenters, hasCrashed)
    return doubt ?? (wasLogLonger ? 'no replica that answers has the last entries of its log' : [])
  })
  return { ...known, best, dissenters, doubts, hasAllEntries: doubts.length === 0 }
}

/** Says why a replica may lack entries that it once had. It returns undefined if the replica has them all. */
function doubtAbout(
  node: string,
  facts: ReplicaFacts | undefined,
  dissenters: string[],
  hasCrashed: boolean,
): string | undefined {
  if (!facts) return `${node} does not answer`
  if (dissenters.includes(node)) return `${node} has another history, whose stores are set aside`
  const isIntact = facts.state === 'open' ? !facts.hasRolledBack : facts.state === 'empty' && facts.isNew
  if (!isIntact) return `${node} lacks intact stores`
  // A crash takes a store's last entries. The store has them again if it has followed its log since.
  const isDetached = facts.state !== 'open' || facts.isDetached
  return isDetached && hasCrashed ? `${node} has crashed` : undefined
}

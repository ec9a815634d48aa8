/** The course of `tavola recover`: the metadata first, then the logs, then the tables in the backup store. */

import { poll } from '../../base/async/retry.ts'
import { FatalError } from '../../base/fatal-error.ts'
import { ClusterState } from '../state/cluster-state.ts'
import { RECOVERY_PROBLEM, readServiceProblems } from '../state/health/service-problems.ts'
import { type Plan, planText } from './plan.ts'
import { planLogs } from './renew-logs.ts'
import { planMetadata } from './restore-metadata.ts'
import type { RecoveryDeps, RecoveryOptions } from './survey.ts'

export type RecoverOptions = RecoveryOptions & {
  yes: boolean
  say(text: string): void
  /** Plans the restoration of tables from the backup store. */
  planStore?(): Promise<Plan | undefined>
  /** Says what else the store holds, if there is nothing to recover. */
  storeNote?(): Promise<string | undefined>
}

/** The time that nodes get to start again, and that partitions may go without any new leader. */
const START_MS = 120_000
const CHECK_MS = 1000
const NAME_THE_STORE = "Add the servers' --backup-store. If they have none, it is file://DATA-DIR/backups."

/** Errors: FatalError; MetadataUnavailable. */
export async function recover(deps: RecoveryDeps, options: RecoverOptions): Promise<void> {
  const { yes, without, say, planStore } = options
  let patienceMs = options.patienceMs
  let isDone = false
  const abandoned: NonNullable<Plan['abandoned']> = []
  const withoutSource: string[] = []
  const planners = [() => planMetadata(deps, options), () => planLogs(deps, { ...options, patienceMs }), planStore]
  for (const planner of planners) {
    const plan = await planner?.()
    if (!plan) continue
    say(planText(plan))
    const unconfirmed = plan.silent.filter(node => !without.includes(node))
    const doubt =
      `These storage nodes do not answer: ${unconfirmed.join(', ')}. Start them if you can. If they are gone for good, ` +
      `make sure that they stay stopped, and add --without ${[...without, ...unconfirmed].join(',')}.`
    if (unconfirmed.length > 0 && yes) throw new FatalError(doubt)
    if (unconfirmed.length > 0) say(doubt)
    // The later steps can be planned only when this one is done.
    if (!yes) return say('Nothing was changed. Add --yes to carry out this plan.')
    await plan.apply()
    patienceMs = START_MS
    isDone = true
    abandoned.push(...(plan.abandoned ?? []))
    withoutSource.push(...(plan.withoutSource ?? []))
  }
  if (!planStore && (await deps.metadata.get(RECOVERY_PROBLEM)))
    throw new FatalError(`The backup store holds tables of a lost installation. ${NAME_THE_STORE}`)
  if (!isDone) return say(await nothingText(deps, options))
  await awaitLeaders(deps, new Set(abandoned.flatMap(({ partitions }) => partitions)))
  const names = abandoned.map(({ name }) => name).join(', ')
  if (names !== '') throw new FatalError(`All tables are recovered except for ${names}. The plan says why.`)
  if (withoutSource.length > 0)
    return say(
      `The recovery has ended, but ${withoutSource.length} of the tables did not return: ${withoutSource.join(', ')}. The plan says why.`,
    )
  say('The recovery is complete. `tavola status` shows replicas that are still being rebuilt.')
}

async function nothingText(
  { metadata, clock }: RecoveryDeps,
  { planStore, storeNote }: RecoverOptions,
): Promise<string> {
  const store = (await readServiceProblems(metadata, clock.now())).find(
    ({ reason }) => reason === 'BackupStoreUnavailable',
  )
  const lines = ['Nothing needs recovery: etcd holds the metadata, and no log is lost.']
  if (store) lines.push(`However, ${store.what}: ${store.doing}.`)
  else if (!planStore) lines.push(`No backup store was examined. ${NAME_THE_STORE}`)
  else lines.push((await storeNote?.()) ?? '')
  return lines.join('\n').trim()
}

async function awaitLeaders({ metadata, clock }: RecoveryDeps, except: Set<string>): Promise<void> {
  let unled = Number.POSITIVE_INFINITY
  const hasProgressed = async () => {
    const { partitions, leaders } = await ClusterState.read(metadata)
    const now = [...partitions.keys()].filter(id => !leaders.has(id) && !except.has(id)).length
    const isFewer = now < unled
    unled = Math.min(unled, now)
    return isFewer
  }
  while (unled > 0)
    if (!(await poll(clock, { pauseMs: CHECK_MS, limitMs: START_MS }, hasProgressed)))
      throw new FatalError(`${unled} partitions have no leader. \`tavola status\` says why.`)
}

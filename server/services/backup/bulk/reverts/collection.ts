/** Collects the changes of a revert's period in the backup store, as one step with a part for each partition. */

import { Periodic } from '../../../../base/async/periodic.ts'
import { abortedWhen, type Signal } from '../../../../base/async/signal.ts'
import { cancellableStore } from '../../../../cluster/jobs/cancellable-store.ts'
import type { Part } from '../../../../cluster/jobs/parallel/records.ts'
import { qualifiedName } from '../../../../data/model/account.ts'
import { momentOfArchive } from '../../archives/archives.ts'
import type { DepsWith } from '../../deps.ts'
import type { FilterSpecification } from '../../exports/export-filter.ts'
import { type RunWork, runHere } from '../../parallel/job-threads.ts'
import { copyOfMoment } from '../../snapshots/moment-copy.ts'
import { checkBase, type Moment, storedBytesOf, withKeyring } from '../../snapshots/state.ts'
import { getJson, type ObjectRef, putJson, putVerified } from '../../snapshots/verified-objects.ts'
import type { JobParts } from '../work.ts'
import {
  type ChangeCounts,
  type Collection,
  EVENTS,
  NO_CHANGES,
  namedIn,
  type RevertRecord,
  revertFolder,
  type Sample,
  whenCollected,
} from './records.ts'
import { SAMPLES_PER_EVENT, type SelectionHost, selectChanges } from './selection.ts'

export const COLLECTED_CHANGES = 'collected-changes'

export type CollectionDeps = DepsWith<'objects' | 'encryption' | 'parallelism' | 'logger'>

/** Only a finished part has counts. */
type PartState = { share: number; counts?: ChangeCounts; chain?: ObjectRef; samples?: ObjectRef }

type ChangesPart = Part<RevertRecord, PartState>

const REPORT_MS = 1000

export function collectionJobId({ id }: RevertRecord): string {
  return `revert/${id}`
}

/** Sets `collected` in the record, unless the revert is cancelled first. Errors: Damaged; those of the store. */
export async function collect({ attempt, signal }: JobParts<RevertRecord>, deps: CollectionDeps): Promise<void> {
  const isCancelled = () => attempt.record.status === 'CANCELLING'
  let collectedShare = 0
  let reporting = Promise.resolve()
  const failed = (err: Error) => deps.logger.debug({ err }, 'the progress of a revert is saved later')
  // Saving also reads the record, which is how a cancellation arrives.
  const reports = new Periodic(
    deps.clock,
    REPORT_MS,
    () => (reporting = attempt.update({ collectedShare }).catch(failed)),
  )
  reports.start()
  const running = runParts(
    attempt.record,
    deps,
    abortedWhen(() => signal.aborted || isCancelled()),
    share => {
      collectedShare = share
    },
  )
  const [result] = await Promise.allSettled([running])
  reports.stop()
  await reporting
  if (isCancelled()) return
  if (result.status === 'rejected') throw result.reason
  await attempt.update(whenCollected(await combine(result.value, attempt.record, deps)))
}

/** The part of the step. An interrupted one begins again. */
export async function storeChanges(part: ChangesPart, deps: CollectionDeps): Promise<PartState> {
  return runPart(part, await momentOf(part.plan, deps, part.signal), deps.parallelism.onThread)
}

async function runParts(record: RevertRecord, deps: CollectionDeps, signal: Signal, onShare: (share: number) => void) {
  const { jobs, smallBytes, hasOwnStore } = deps.parallelism
  const moment = await momentOf(record, deps, signal)
  const { table, parts } = moment.manifest
  const about = { id: collectionJobId(record), kind: 'revert' as const, table: qualifiedName(table), tableId: table.id }
  return jobs.run(about, hasOwnStore, async job => {
    const inline =
      storedBytesOf(moment) <= smallBytes ? (part: ChangesPart) => runPart(part, moment, runHere) : undefined
    const weights = parts.map(() => 1)
    if (!job.step) await job.advance({ name: COLLECTED_CHANGES, plan: record, weights, span: [0, 1], inline })
    return job.runParts<PartState>(signal, states =>
      onShare(states.reduce((sum, state) => sum + (state?.share ?? 0), 0) / parts.length),
    )
  })
}

async function momentOf({ period }: RevertRecord, deps: CollectionDeps, signal: Signal): Promise<Moment> {
  const objects = cancellableStore(deps.objects, signal)
  const moment = await momentOfArchive({ metadata: deps.metadata, objects }, period, period.to, period.base)
  checkBase(moment, period.base)
  return withKeyring(moment, deps.encryption)
}

async function runPart(part: ChangesPart, moment: Moment, run: RunWork): Promise<PartState> {
  const { plan: record, number, signal } = part
  const { objects } = moment
  const nameOf = namedIn(revertFolder(record, 'changes'))
  const [copy, momentHost] = copyOfMoment(moment, moment.manifest.parts[number]!, signal)
  const host: SelectionHost = {
    ...momentHost,
    putPage: json => putVerified(objects, nameOf, Buffer.from(json)),
    report: async share => (part.isSaveDue() ? part.save({ share }, share) : undefined),
  }
  const filter = record.filter ? await getJson<FilterSpecification>(objects, record.filter) : {}
  const { counts, chain, samples } = await run(selectChanges, { moment: copy, record, filter }, host)
  return { share: 1, counts, chain, samples: samples.length > 0 ? await putJson(objects, nameOf, samples) : undefined }
}

async function combine(states: PartState[], record: RevertRecord, { objects }: CollectionDeps) {
  const counts = { ...NO_CHANGES }
  const collection: Collection = { chains: states.flatMap(({ chain }) => chain ?? []), samples: [] }
  const lacks = (event: string) =>
    collection.samples.filter(({ EventName }) => EventName === event).length < SAMPLES_PER_EVENT
  for (const state of states) {
    for (const name of [...EVENTS, 'expired' as const]) counts[name] += state.counts![name]
    if (!state.samples || !EVENTS.some(event => state.counts![event] > 0 && lacks(event))) continue
    for (const sample of await getJson<Sample[]>(objects, state.samples))
      if (lacks(sample.EventName)) collection.samples.push(sample)
  }
  return { counts, index: await putJson(objects, namedIn(revertFolder(record, 'report')), collection) }
}

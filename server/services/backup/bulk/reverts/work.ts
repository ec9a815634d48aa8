/** Runs a revert: it collects the changes of the period, and then writes the old items back. */

import type { Signal } from '../../../../base/async/signal.ts'
import type { JobFailure } from '../../../../cluster/jobs/account-jobs.ts'
import { cancellableStore } from '../../../../cluster/jobs/cancellable-store.ts'
import { deleteAll } from '../../../../ports/objects/objects.ts'
import { Damaged } from '../../snapshots/verified-objects.ts'
import type { BulkWork, JobParts } from '../work.ts'
import { type CollectionDeps, collect, collectionJobId } from './collection.ts'
import { type RevertRecord, revertFolder } from './records.ts'
import { WriteBack, type WriteBackDeps } from './write-back.ts'

type RevertDeps = CollectionDeps & WriteBackDeps

export function revertWork(deps: RevertDeps): BulkWork<RevertRecord> {
  return {
    kind: 'revert',
    run: parts => revert(parts, deps),
    mayHaveWritten,
    tidy: (record, signal) => tidy(record, deps, signal),
  }
}

async function revert(parts: JobParts<RevertRecord>, deps: RevertDeps): Promise<JobFailure | undefined> {
  const { attempt } = parts
  let writeBack: WriteBack | undefined
  const failureOf = (error: unknown) => {
    const { collectedShare = 0, checkpoint } = attempt.record
    const named = error instanceof Damaged ? { code: 'InternalServerError', message: error.message } : undefined
    return parts.failureOf(error, collectedShare + (writeBack?.progress ?? checkpoint).processed, named)
  }
  let failure: JobFailure | undefined
  try {
    if (!attempt.record.collected) await collect(parts, deps)
    await deps.parallelism.jobs.end(collectionJobId(attempt.record))
    if (!mayHaveWritten(attempt.record)) return undefined
    writeBack = new WriteBack(deps, parts)
    await writeBack.run()
  } catch (error) {
    failure = failureOf(error)
  }
  const unfinished = await writeBack?.finish().then(() => undefined, failureOf)
  return failure ?? unfinished
}

function mayHaveWritten({ collected, parameters }: RevertRecord): boolean {
  return collected !== undefined && !parameters.isDryRun
}

async function tidy(record: RevertRecord, deps: RevertDeps, signal: Signal): Promise<string[]> {
  await deps.parallelism.jobs.end(collectionJobId(record))
  const { preview, collected, parameters } = record
  const owners = [...(preview ? [preview] : []), ...(parameters.isDryRun && collected ? [] : [record])]
  for (const owner of owners)
    await deleteAll(cancellableStore(deps.objects, signal), revertFolder(owner, 'changes')).catch(err => {
      signal.throwIfAborted()
      deps.logger.warn({ err, id: owner.id }, 'the collected changes of a revert stay until their snapshot expires')
    })
  return []
}

/** Migrates the records of the jobs that were in progress when a cluster was stopped. */

import { listParallelJobs } from '../cluster/state/parallel-jobs.ts'
import { JOB_PARTS, JOB_STEPS } from '../ports/metadata/keys.ts'
import type { Metadata } from '../ports/metadata/metadata.ts'

/** Version 0.5 saved neither the digests of an import's groups, nor the files that a part had `read`. */
type ImportStep = { name: string; plan: { input: { groups: { digest?: string }[] } } }
type ImportPart = { isDone?: true; state?: { read?: { digest: string } } }

/**
 * Begins the imports again in which version 0.5 has taken part, because it could skip files. Only their step is deleted.
 * The controller replaces an attempt that has none, and removes its other records and its stores.
 */
export async function restartUnaccountedImports(metadata: Metadata): Promise<void> {
  for (const { kind, id, attempt } of await listParallelJobs(metadata)) {
    if (kind !== 'import') continue
    const key = JOB_STEPS + attempt
    for (let step = await metadata.get(key); step; step = await metadata.get(key)) {
      if (await isAccounted(metadata, id, attempt, JSON.parse(step.value))) break
      await metadata.commit({ guards: [{ key, version: step.version }], deletes: [key] })
    }
  }
}

/** `id` is the key of the import's record, in which later versions save the `input` before they plan. */
async function isAccounted(metadata: Metadata, id: string, attempt: string, step: ImportStep): Promise<boolean> {
  const record = await metadata.get(id)
  if (!record || JSON.parse(record.value).input === undefined) return false
  if (step.name !== 'imported-rows') return true
  const { groups } = step.plan.input
  if (groups.some(({ digest }) => digest === undefined)) return false
  const prefix = `${JOB_PARTS}${attempt}/${step.name}/`
  return (await metadata.list(prefix)).every(({ key, value }) => {
    const { isDone, state } = JSON.parse(value) as ImportPart
    if (isDone) return state?.read?.digest === groups[Number(key.slice(prefix.length))]!.digest
    return state === undefined || state.read !== undefined
  })
}

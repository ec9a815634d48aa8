/** The percentage and the remaining time of a backup, restore, import or export. */
import { duration } from '../model/format.ts'
import { useClient, useLoad } from './hooks.ts'

/** The answer of a progress page. A small job has none of the members. */
export type Progress = { Progress?: number; RemainingSeconds?: number; WaitsForSpace?: boolean }

/** The server updates the figures this often. */
const POLL_MS = 2000

/** `estimate` fills the bar of a job that reports no progress. */
export function ProgressBar({ label, job = {}, estimate }: { label: string; job?: Progress; estimate?: number }) {
  return (
    <span>
      <progress aria-label={label} value={job.Progress ?? estimate} /> {textOf(job)}
    </span>
  )
}

/** Polls a progress page. If the key lacks its permission, the bar has no figures, and the error is its tooltip. */
export function JobProgress({ label, path, query }: { label: string; path: string; query: Record<string, string> }) {
  const client = useClient()
  const load = () => client.request<Progress>(path, { query })
  // As a function, the interval applies only after a first answer, so that a refusal is not repeated.
  const { data, error } = useLoad(load, [path, ...Object.values(query)], () => POLL_MS)
  return (
    <span title={error?.message}>
      <ProgressBar label={label} job={error ? undefined : data} />
    </span>
  )
}

function textOf({ Progress, RemainingSeconds, WaitsForSpace }: Progress): string {
  if (WaitsForSpace) return 'Waiting for disk space'
  if (Progress === undefined) return ''
  const percent = `${Math.floor(Progress * 100)}%`
  return RemainingSeconds === undefined ? percent : `${percent}, about ${duration(RemainingSeconds)} left`
}

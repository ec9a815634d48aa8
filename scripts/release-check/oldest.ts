/** Chooses the parts on which `--oldest` spends its time. */
import type { Run } from './records.ts'

export type Candidate = { part: string; seconds: number; run: Run | undefined }

/** Parts that have never run come first, then those that have failed, and then the passes. Each group begins with its oldest. */
export function oldestFirst(candidates: Candidate[]): Candidate[] {
  const rankOf = ({ run }: Candidate): number => (run === undefined ? 0 : 'failed' in run ? 1 : 2)
  const timeOf = ({ run }: Candidate): number => (run ? Date.parse(run.date) : 0)
  return candidates.toSorted((a, b) => rankOf(a) - rankOf(b) || timeOf(a) - timeOf(b))
}

/**
 * Yields each part that should end within the time. The caller runs it before it asks for the next, so `elapsed` includes
 * its real duration. A long part that is skipped keeps its age, and so gets the first choice in a later run.
 */
export function* fitting(candidates: Candidate[], seconds: number, elapsed: () => number): Generator<string> {
  let spent = 0
  for (const candidate of oldestFirst(candidates)) {
    if (spent + candidate.seconds > seconds) continue
    yield candidate.part
    spent = elapsed()
  }
}

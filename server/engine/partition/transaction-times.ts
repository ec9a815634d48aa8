/** The times for which the steps of a transaction are accepted and remembered. */

import { invariant } from '../../base/invariant.ts'

/** The lifetime of a client token after the commit. */
export const TOKEN_MS = 10 * 60_000
/** Commits that arrive later than this are refused. */
export const COMMIT_WINDOW_MS = 5 * 60_000
/** This exceeds the commit window, with a margin for clock skew. */
export const DECISION_MS = 10 * 60_000
invariant(DECISION_MS > COMMIT_WINDOW_MS, 'a decision must be kept for as long as a commit can arrive')

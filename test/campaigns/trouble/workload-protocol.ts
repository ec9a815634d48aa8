/** The campaign sends commands to a team's pod as lines of text, and gets a line of JSON for each. */

/** Partitions split at this size, so that a few items are enough. */
export const SPLIT_BYTES = 256 * 1024

/** `failures` are those that remain after the SDK's retries. `mostAttempts` is the maximum for one request. */
export type Counts = { requests: number; failures: string[]; slowestMs: number; mostAttempts: number }

export type Answers = {
  /** Starts the load. */
  begin: null
  /** Waits until the load's reads and writes succeed. */
  recovered: null
  /** Stops the load and checks all data. */
  end: Counts
  /** Fills a partition of the table under load until it has split. */
  split: null
  /** Creates a table whose only partition is too large, and returns its name. */
  createTemporary: string
  deleteTemporary: null
  /** Takes a backup, restores it and compares the result with the table. */
  restore: null
}

export type Reply = { answer: unknown } | { error: string }

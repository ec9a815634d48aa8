/** Polls logs that have waiting readers, because append notices can be lost. */
import { type Clock, sleep } from '../../base/clock.ts'
import { withTimeout } from '../../base/timeout.ts'
import type { LogExtent } from './log-extent.ts'

export const POLL_MS = 10_000
/** A log that takes longer to answer is marked as silent. */
const ANSWER_MS = 5000
const PACE_MS = 50

type Log = { known: LogExtent; poll(): Promise<unknown> }

/** Polls the logs in turn. A slow log delays the next one by at most `PACE_MS`. */
export async function pollLogs(logs: Iterable<Log>, clock: Clock): Promise<void> {
  for (const log of logs) {
    if (log.known.waiters.size === 0) continue
    const polled = withTimeout(clock, ANSWER_MS, log.poll()).catch(() => {
      log.known.isSilent = true
    })
    await Promise.race([polled, sleep(clock, PACE_MS)])
  }
}

/** Runs a command with a time limit. */
import { setTimeout as sleep } from 'node:timers/promises'
import { launch } from '../process.ts'

/** Campaigns need this time to stop their servers and remove their files. */
const GRACE_MS = 20_000
const POLL_MS = 100

/** Returns whether the process group still exists. */
function signalGroup(pid: number, signal: NodeJS.Signals | 0): boolean {
  try {
    return process.kill(-pid, signal)
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ESRCH') return false
    throw error
  }
}

async function endGroup(pid: number): Promise<void> {
  signalGroup(pid, 'SIGTERM')
  for (let waited = 0; waited < GRACE_MS && signalGroup(pid, 0); waited += POLL_MS) await sleep(POLL_MS)
  signalGroup(pid, 'SIGKILL')
}

/** The command gets its own process group, because npm and shells do not pass signals on to all descendants. */
export async function runWithin(command: string[], limitMs: number): Promise<'passed' | 'failed' | 'timed out'> {
  const { pid, exit } = launch(command, { stdio: ['ignore', 'inherit', 'inherit'], detached: true })
  const interrupt = () => signalGroup(pid, 'SIGTERM')
  process.on('exit', interrupt)
  const ended = await Promise.race([exit, sleep(limitMs, undefined, { ref: false })])
  await endGroup(pid)
  process.off('exit', interrupt)
  if (!ended) return 'timed out'
  return ended.code === 0 ? 'passed' : 'failed'
}

/** A container's process. */
import type { ChildProcess } from 'node:child_process'
import { closeSync, openSync } from 'node:fs'
import { launch as launchProcess } from '../../../scripts/process.ts'

export type Launched = {
  pid: number
  /** Resolves to the exit code, or 128 plus the signal number. */
  ended: Promise<number>
  /** Signals the process and its children. */
  kill(signal: NodeJS.Signals): void
}

const SIGNALS: Partial<Record<NodeJS.Signals, number>> = { SIGKILL: 137, SIGTERM: 143, SIGINT: 130 }
/** The exit code of a command that cannot be started. */
const CANNOT_RUN = 127

/** Appends the output of the process to the file `log`. */
export function launch(command: string[], env: NodeJS.ProcessEnv, log: string): Launched {
  const output = openSync(log, 'a')
  const { child, exit } = launchProcess(command, { env, stdio: ['ignore', output, output], detached: true })
  closeSync(output)
  const ended = exit.then(
    ({ code, signal }) => code ?? SIGNALS[signal!] ?? CANNOT_RUN,
    () => CANNOT_RUN,
  )
  return { pid: child.pid ?? 0, ended, kill: signal => killGroup(child, signal) }
}

function killGroup({ pid }: ChildProcess, signal: NodeJS.Signals): void {
  try {
    if (pid) process.kill(-pid, signal)
  } catch {
    // It has ended.
  }
}

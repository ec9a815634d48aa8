import { fileURLToPath } from 'node:url'
import { type Launched, launch } from '../../scripts/process.ts'

const MAIN = fileURLToPath(new URL('../../bin/tavola.js', import.meta.url))

export type LaunchOptions = {
  env?: NodeJS.ProcessEnv
  cwd?: string
  /** In a process group of its own, so that a Ctrl-C in the terminal does not reach it. */
  detached?: boolean
  /** The subcommand and its options. */
  command?: string[]
  /** A replacement for `bin/tavola.js` that takes the same options and prints its endpoint. */
  main?: string
  /** A file descriptor that stderr goes to, instead of being kept here. */
  errors?: number
  /** A command that replaces itself with the program, such as `setpriv` with its options. */
  through?: string[]
}

export type LaunchedTavola = Launched & {
  /** Resolves with the printed endpoint. Rejects with the output if the process ends first. */
  ready: Promise<string>
}

export type TavolaProcess = LaunchedTavola & { endpoint: string }

/** Starts `bin/tavola.js` on a free port, unless `args` or `command` name one; does not wait for it. */
export function launchTavola(args: string[] = [], options: LaunchOptions = {}): LaunchedTavola {
  const { env, cwd, detached = false, main = MAIN, command = ['--port', '0'], errors = 'pipe' } = options
  const words = [...(options.through ?? []), process.execPath, main, ...command, ...args]
  const launched = launch(words, {
    cwd,
    detached,
    env: { ...process.env, ...env },
    stdio: ['ignore', 'pipe', errors],
  })
  const ready = launched.prints(/on (http:\/\/\S+)/, launched.stdout).then(([, endpoint]) => endpoint!)
  // Tests that only wait for the exit do not handle this rejection.
  ready.catch(() => {})
  return { ...launched, ready }
}

/** As `launchTavola`, once it serves. Errors: it ended before that. */
export async function spawnTavola(args: string[] = [], options: LaunchOptions = {}): Promise<TavolaProcess> {
  const launched = launchTavola(args, options)
  return { ...launched, endpoint: await launched.ready }
}

/** Starts the child processes of scripts, tests and benchmarks. A child is killed when this process ends. */
import { type ChildProcess, type SpawnOptions, spawn } from 'node:child_process'

export type Exit = { code: number | null; signal: NodeJS.Signals | null }
export type Output = { code: number; stdout: string; stderr: string }

export type Launched = {
  child: ChildProcess
  pid: number
  /** Resolves when the process has ended and all of its output has arrived. Rejects if it cannot be started. */
  exit: Promise<Exit>
  hasEnded(): boolean
  stdout(): string
  stderr(): string
  /** Resolves with the first match in the output. Rejects with the output if the process ends first. */
  prints(pattern: RegExp, read?: () => string): Promise<RegExpExecArray>
  /** Sends a signal, SIGTERM by default, and waits for the end. After `limitMs`, it sends SIGKILL. */
  kill(signal?: NodeJS.Signals, limitMs?: number): Promise<Exit>
}

export type LaunchOptions = SpawnOptions & {
  /** Limits the memory for the output of a process that runs for long. The end is kept. */
  keptCharacters?: number
  /** The child is not killed with this process, because it has to clean up and then ends by itself. */
  endsItself?: boolean
}

/** This script kills the registered children when its input closes, which also happens if this process is killed. */
const REAPER = `
pids=""
while read -r sign pid; do
  case $sign in
    +) pids="$pids $pid" ;;
    -) pids=$(for p in $pids; do [ "$p" = "$pid" ] || printf ' %s' "$p"; done) ;;
  esac
done
[ -z "$pids" ] || kill -9 $pids 2>/dev/null`

const running = new Set<ChildProcess>()
let reaper: ChildProcess | undefined

// The children end before other listeners remove their folders.
process.prependListener('exit', () => {
  for (const child of running) child.kill('SIGKILL')
})
// If another listener exists, it performs an orderly shutdown and exits.
for (const [signal, code] of [['SIGINT', 130] as const, ['SIGTERM', 143] as const])
  process.on(signal, () => process.listenerCount(signal) === 1 && process.exit(code))

function tellReaper(sign: '+' | '-', pid: number): void {
  if (!reaper) {
    // Detaching keeps the terminal's Ctrl-C from reaching the reaper.
    reaper = spawn('/bin/sh', ['-c', REAPER], { stdio: ['pipe', 'ignore', 'ignore'], detached: true })
    reaper.unref()
    const input = reaper.stdin as unknown as { unref(): void }
    input.unref()
  }
  reaper.stdin!.write(`${sign} ${pid}\n`)
}

/** Starts a command without waiting for it. */
export function launch([file, ...args]: string[], options: LaunchOptions = {}): Launched {
  const { keptCharacters = Number.POSITIVE_INFINITY, endsItself = false, ...rest } = options
  const child = spawn(file!, args, { stdio: ['ignore', 'pipe', 'pipe'], ...rest })
  if (!endsItself) register(child)
  const output = { stdout: '', stderr: '' }
  for (const name of ['stdout', 'stderr'] as const)
    child[name]?.setEncoding('utf8').on('data', (text: string) => {
      output[name] += text
      if (output[name].length > keptCharacters) output[name] = output[name].slice(-keptCharacters)
    })
  const both = () => output.stdout + output.stderr
  const exit = new Promise<Exit>((resolve, reject) => {
    child.once('error', reject)
    child.once('close', (code, signal) => resolve({ code, signal }))
  })
  // A caller that does not wait for the exit finds a failed start in the error output.
  exit.catch((error: Error) => (output.stderr += error.message))

  const prints = (pattern: RegExp, read = both) =>
    new Promise<RegExpExecArray>((resolve, reject) => {
      const look = () => {
        const match = pattern.exec(read())
        if (!match) return
        for (const stream of [child.stdout, child.stderr]) stream?.off('data', look)
        resolve(match)
      }
      for (const stream of [child.stdout, child.stderr]) stream?.on('data', look)
      look()
      const fail = ({ code, signal }: Exit) =>
        reject(new Error(`The process ended (${signal ?? code}) before it printed ${pattern}:\n${both()}`))
      exit.then(fail, reject)
    })

  const kill = (signal: NodeJS.Signals = 'SIGTERM', limitMs?: number) => {
    child.kill(signal)
    if (limitMs === undefined) return exit
    const timer = setTimeout(() => child.kill('SIGKILL'), limitMs)
    return exit.finally(() => clearTimeout(timer))
  }

  return {
    child,
    pid: child.pid!,
    exit,
    prints,
    kill,
    hasEnded: () => child.pid === undefined || child.exitCode !== null || child.signalCode !== null,
    stdout: () => output.stdout,
    stderr: () => output.stderr,
  }
}

/** Runs a program to its end and returns its result, even if it fails. */
export async function run(program: string, args: string[], env: NodeJS.ProcessEnv = process.env): Promise<Output> {
  const { exit, stdout, stderr } = launch([program, ...args], { env })
  const { code } = await exit
  return { code: code ?? 1, stdout: stdout(), stderr: stderr() }
}

function register(child: ChildProcess): void {
  const { pid } = child
  if (pid === undefined) return
  running.add(child)
  tellReaper('+', pid)
  child.once('exit', () => {
    running.delete(child)
    tellReaper('-', pid)
  })
}

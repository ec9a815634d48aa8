/** Runs a server as a child process that tests can stop, freeze and restart. No child outlives this process. */
import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import { createWriteStream } from 'node:fs'
import { setTimeout as sleep } from 'node:timers/promises'

const START_TIMEOUT_MS = 30_000
const STOP_TIMEOUT_MS = 10_000
const POLL_MS = 20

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

process.on('exit', () => {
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

export type Program = {
  name: string
  command: string[]
  /** The file to which the output is appended. */
  log: string
  /** Reports whether the server is ready. A rejection counts as not ready. */
  ready(): Promise<boolean>
  /** The start timeout, 30 seconds by default. */
  patienceMs?: number
  /** Variables that are added to the environment of this process. */
  environment?: NodeJS.ProcessEnv
}

export class Server {
  readonly name: string
  readonly #program: Program
  #child: ChildProcess | undefined

  constructor(program: Program) {
    this.name = program.name
    this.#program = program
  }

  get log(): string {
    return this.#program.log
  }

  /** Undefined while it is stopped. */
  get pid(): number | undefined {
    return this.#child?.pid
  }

  /** Starts the process without waiting until it is ready. */
  launch(): void {
    const [file, ...args] = this.#program.command
    const env = { ...process.env, ...this.#program.environment }
    // A separate process group keeps Ctrl-C from bypassing the orderly shutdown.
    const child = spawn(file!, args, { stdio: ['ignore', 'pipe', 'pipe'], detached: true, env })
    const output = createWriteStream(this.#program.log, { flags: 'a' })
    // A test may have removed the disk.
    output.on('error', () => {})
    child.stdout.pipe(output, { end: false })
    child.stderr.pipe(output, { end: false })
    child.once('close', () => output.end())
    child.once('error', () => this.#ended(child))
    child.once('exit', () => this.#ended(child))
    this.#child = child
    running.add(child)
    if (child.pid !== undefined) tellReaper('+', child.pid)
  }

  /** Waits until the server is ready. It throws if the process exits or the start times out. */
  async serves(patienceMs = this.#program.patienceMs ?? START_TIMEOUT_MS): Promise<void> {
    for (const end = performance.now() + patienceMs; performance.now() < end; await sleep(POLL_MS)) {
      if (!this.#child) throw new Error(`${this.name} exited; see ${this.#program.log}`)
      if (await this.isServing()) return
    }
    throw new Error(`${this.name} did not become ready; see ${this.#program.log}`)
  }

  async isServing(): Promise<boolean> {
    return this.#child !== undefined && (await this.#program.ready().catch(() => false))
  }

  async start(): Promise<void> {
    this.launch()
    await this.serves()
  }

  /** Sends the signal, and SIGKILL if the process does not exit in time. */
  async stop(signal: NodeJS.Signals = 'SIGTERM'): Promise<void> {
    const child = this.#child
    if (!child) return
    const exit = once(child, 'exit')
    child.kill(signal)
    // A frozen process must be resumed to handle the signal.
    child.kill('SIGCONT')
    const timer = setTimeout(() => child.kill('SIGKILL'), STOP_TIMEOUT_MS)
    await exit
    clearTimeout(timer)
  }

  /** Simulates a crash. */
  kill(): Promise<void> {
    return this.stop('SIGKILL')
  }

  /** Suspends the process until `resume`, like an overloaded machine. */
  freeze(): void {
    this.#child?.kill('SIGSTOP')
  }

  resume(): void {
    this.#child?.kill('SIGCONT')
  }

  #ended(child: ChildProcess): void {
    running.delete(child)
    if (child.pid !== undefined) tellReaper('-', child.pid)
    if (this.#child === child) this.#child = undefined
  }
}

/** Runs a server as a child process that tests can stop, freeze and restart. */
import type { ChildProcess } from 'node:child_process'
import { once } from 'node:events'
import { createWriteStream } from 'node:fs'
import { setTimeout as sleep } from 'node:timers/promises'
import { type Launched, launch } from '../process.ts'

/** Beside other tests on two slow cores, a restarted storage node has needed more than 30 seconds. */
const START_TIMEOUT_MS = 90_000
const STOP_TIMEOUT_MS = 10_000
const POLL_MS = 20

export type Program = {
  name: string
  command: string[]
  /** The file to which the output is appended. */
  log: string
  /** Reports whether the server is ready. A rejection counts as not ready. */
  ready(): Promise<boolean>
  /** The start timeout, 90 seconds by default. */
  patienceMs?: number
  /** Variables that are added to the environment of this process. */
  environment?: NodeJS.ProcessEnv
}

export class Server {
  readonly name: string
  /** Further variables for the next starts of this process. */
  readonly variables: NodeJS.ProcessEnv = {}
  readonly #program: Program
  #launched: Launched | undefined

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
    const env = { ...process.env, ...this.#program.environment, ...this.variables }
    // A separate process group keeps Ctrl-C from bypassing the orderly shutdown.
    this.#launched = launch(this.#program.command, { detached: true, env, keptCharacters: 1000 })
    const { child } = this.#launched
    const output = createWriteStream(this.#program.log, { flags: 'a' })
    // A test may have removed the disk.
    output.on('error', () => {})
    child.stdout!.pipe(output, { end: false })
    child.stderr!.pipe(output, { end: false })
    child.once('close', () => output.end())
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
  async stop(signal: NodeJS.Signals = 'SIGTERM', graceMs = STOP_TIMEOUT_MS): Promise<void> {
    const child = this.#child
    if (!child) return
    // The server's own children may keep its output open, so this waits only for the process.
    const exit = once(child, 'exit')
    void this.#launched!.kill(signal, graceMs)
    // A frozen process must be resumed to handle the signal.
    child.kill('SIGCONT')
    await exit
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

  get #child(): ChildProcess | undefined {
    return this.#launched?.hasEnded() ? undefined : this.#launched?.child
  }
}

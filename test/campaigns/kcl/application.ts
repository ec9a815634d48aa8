/** Compiles and runs Consumer.java, and checks what it delivers. */
import { execFile } from 'node:child_process'
import { closeSync, openSync } from 'node:fs'
import { readFile } from 'node:fs/promises'
import { delimiter, join } from 'node:path'
import { createInterface } from 'node:readline'
import { promisify } from 'node:util'
import { allowTimeout, until } from '../../../scripts/harness/wait.ts'
import { type Launched, launch } from '../../../scripts/process.ts'

/** `received` counts distinct records. `late` ones came after a newer change of the same item. */
export type Tally = { received: number; late: number; repeated: number }

const BUILD_MS = 10 * 60_000
const SHUTDOWN_MS = 90_000
/** Without records for this long, a worker is taken to have no shard that it may read. */
const QUIET_MS = 25_000

/** Downloads the libraries with Maven, compiles into `folder`, and returns the class path. */
export async function compile(folder: string): Promise<string> {
  const run = (program: string, ...args: string[]) =>
    promisify(execFile)(program, args, { cwd: import.meta.dirname, timeout: BUILD_MS })
  const list = join(folder, 'libraries')
  await run('mvn', '--batch-mode', '--quiet', 'dependency:build-classpath', `-Dmdep.outputFile=${list}`)
  const libraries = await readFile(list, 'utf8')
  await run('javac', '-proc:none', '-cp', libraries, '-d', folder, 'Consumer.java')
  return folder + delimiter + libraries
}

/** A KCL application. Its checkpoints are in a table on the server, so a new worker continues where the last stopped. */
export class Application {
  readonly name: string
  readonly tally: Tally = { received: 0, late: 0, repeated: 0 }
  readonly #classPath: string
  readonly #folder: string
  readonly #seen = new Set<string>()
  readonly #newest = new Map<string, number>()
  #isWaiting = false
  #slowRecord = ''
  #worker: Launched | undefined

  /** KCL's warnings are written to `<folder>/<name>.log`. */
  constructor(name: string, classPath: string, folder: string) {
    this.name = name
    this.#classPath = classPath
    this.#folder = folder
  }

  /** The worker does not finish `slowRecord`, a key and a version, until `release` is called. */
  start(endpoint: string, streamArn: string, slowRecord: string): void {
    this.#slowRecord = slowRecord
    const options = ['-Xmx256m', '-XX:TieredStopAtLevel=1', '-Dorg.slf4j.simpleLogger.defaultLogLevel=warn']
    const args = ['-cp', this.#classPath, 'Consumer', endpoint, streamArn, this.name, slowRecord]
    // The worker must not find the AWS settings of whoever runs the campaign.
    const env = { PATH: process.env.PATH, HOME: this.#folder, AWS_EC2_METADATA_DISABLED: 'true' }
    const log = openSync(join(this.#folder, `${this.name}.log`), 'a')
    this.#worker = launch(['java', ...options, ...args], { env, stdio: ['pipe', 'pipe', log], keptCharacters: 1000 })
    const { stdin, stdout } = this.#worker.child
    closeSync(log)
    // A worker that has ended shows in the tally.
    stdin!.on('error', () => {})
    createInterface(stdout!).on('line', line => this.#receive(line))
  }

  /** Waits for `count` distinct records. It gives up when none has arrived for `patienceMs`. */
  reach(count: number, patienceMs: number): Promise<void> {
    return this.#until(() => this.tally.received >= count, patienceMs)
  }

  /** Lets the worker get to its slow record, and the other shards as far as KCL allows, before it goes on. */
  async release(patienceMs: number): Promise<void> {
    await this.#until(() => this.#isWaiting, patienceMs)
    if (this.#slowRecord && !this.#isWaiting) throw new Error(`${this.name} did not reach its slow record`)
    await this.#until(() => false, QUIET_MS)
    this.#worker?.child.stdin?.write('\n')
  }

  /** Returns early if the worker ends or no record arrives for `patienceMs`. The callers judge the tally. */
  async #until(isDone: () => boolean, patienceMs: number): Promise<void> {
    const isOver = () => isDone() || (this.#worker?.hasEnded() ?? true)
    while (!isOver()) {
      const { received } = this.tally
      if (!(await until(() => isOver() || this.tally.received > received, patienceMs).catch(allowTimeout))) return
    }
  }

  async stop(): Promise<void> {
    const worker = this.#worker
    if (!worker) return
    this.#worker = undefined
    worker.child.stdin!.destroy()
    const deadline = setTimeout(() => worker.child.kill('SIGKILL'), SHUTDOWN_MS)
    await worker.exit
    clearTimeout(deadline)
  }

  #receive(line: string): void {
    if (line === 'waiting') this.#isWaiting = true
    const [, key, version] = /^(\S+) (\d+)$/.exec(line) ?? []
    if (key === undefined) return
    if (this.#seen.has(line)) {
      this.tally.repeated++
      return
    }
    this.#seen.add(line)
    this.tally.received++
    if (Number(version) < (this.#newest.get(key) ?? 0)) this.tally.late++
    else this.#newest.set(key, Number(version))
  }
}

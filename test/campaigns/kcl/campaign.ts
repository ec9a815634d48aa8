/** Reads a stream with the Kinesis Client Library while the table splits and merges, and across an upgrade. */
import { join } from 'node:path'
import { type Build, ofCommit, own } from '../../../scripts/harness/builds.ts'
import { spawnTavola, type TavolaProcess } from '../../../scripts/harness/process.ts'
import { makeTempFolder } from '../../helpers/temp.ts'
import { Application, compile } from './application.ts'
import { ChangingTable, SPLIT_BYTES } from './table.ts'

export type KclOptions = {
  scenarios: Scenario[]
  /** The commit that the upgrade starts from. It must merge tables that have a stream. */
  from: string
  /** The commit to test in place of this checkout. */
  to?: string
  report(line: string): void
}

export type Scenario = keyof typeof SCENARIOS

/** This entry point checks for splits and merges several times per second. */
const MAIN = 'test/campaigns/growth/main.ts'
/** KCL needs several of its periods to start, and to move from a shard to its children. */
const PATIENCE_MS = 240_000

export const SCENARIOS = {
  /** After a split, a consumer lags in one shard while the table shrinks and then splits again. */
  async lagging(run: Run): Promise<void> {
    const { table } = run
    await run.serve(run.builds.to)
    await table.create()
    await table.grow()
    const slow = run.consume('slow', table.nextRecord())
    await run.catchUp(slow)
    await table.shrink()
    await table.grow(2)
    await run.check(slow)
  },

  /**
   * The earlier version splits and merges. One consumer stops before the split, and one after the merges. Both continue
   * after the upgrade, and a third begins then.
   */
  async upgrade(run: Run): Promise<void> {
    const { table } = run
    await run.serve(run.builds.from)
    await table.create()
    await table.write()
    const [behind, current] = [run.consume('behind'), run.consume('current')]
    await Promise.all([behind, current].map(each => run.catchUp(each)))
    await behind.stop()
    await table.grow()
    const beforeMerges = table.nextRecord()
    if (!(await table.shrink())) throw new Error('the earlier version has not merged the table')
    await run.catchUp(current)
    await current.stop()
    // The upgrade cannot undo what the earlier version delivered out of order.
    Object.assign(current.tally, { late: 0, repeated: 0 })
    await table.write()

    await run.serve(run.builds.to)
    const all = [
      run.consume('behind', beforeMerges),
      run.consume('current', table.nextRecord()),
      run.consume('new', beforeMerges),
    ]
    await table.grow()
    await Promise.all(all.map(each => run.check(each)))
  },
}

type Setup = { builds: { from: Build; to: Build }; classPath: string; report(line: string): void }

/** The server, the table and the consumers of one scenario. */
class Run {
  readonly table = new ChangingTable()
  readonly builds: Setup['builds']
  readonly faults: string[] = []
  readonly #setup: Setup
  readonly #folder: string
  readonly #applications = new Map<string, Application>()
  #server: TavolaProcess | undefined

  constructor(setup: Setup, folder: string) {
    this.builds = setup.builds
    this.#setup = setup
    this.#folder = folder
  }

  /** Replaces the server, and keeps its data. */
  async serve(build: Build): Promise<void> {
    await this.#server?.kill()
    const args = ['--data-dir', join(this.#folder, 'data'), '--split-bytes', String(SPLIT_BYTES)]
    this.#server = await spawnTavola(args, { main: join(build.main, '../..', MAIN) })
    this.table.connect(this.#server.endpoint)
  }

  /** Starts a worker of a new or a stopped application. */
  consume(name: string, slowRecord = ''): Application {
    const application = this.#applications.get(name) ?? new Application(name, this.#setup.classPath, this.#folder)
    this.#applications.set(name, application)
    application.start(this.#server!.endpoint, this.table.streamArn, slowRecord)
    return application
  }

  async catchUp(application: Application): Promise<void> {
    await application.reach(this.table.changes, PATIENCE_MS)
    const { name, tally } = application
    if (tally.received < this.table.changes)
      throw new Error(`${name} has stalled after ${tally.received} of ${this.table.changes} records`)
  }

  /** Lets the application lag and then read to the end, stops it, and judges what it has received. */
  async check(application: Application): Promise<void> {
    const { changes } = this.table
    await application.release(PATIENCE_MS)
    const lag = changes - application.tally.received
    await application.reach(changes, PATIENCE_MS)
    await application.stop()
    const { received, late, repeated } = application.tally
    const { open, closed } = await this.table.shards()
    const line =
      `${application.name}: ${received} of ${changes} records, ${late} out of order, ${repeated} repeated ` +
      `(${lag} behind at the end of its pause; ${closed} closed and ${open} open shards)`
    this.#setup.report(line)
    if (received !== changes || late > 0 || repeated > 0) this.faults.push(line)
  }

  async close(): Promise<void> {
    await Promise.all([...this.#applications.values()].map(each => each.stop()))
    await this.#server?.kill()
  }
}

/** Returns the faults. The data and the logs of a scenario that failed are kept. */
export async function runKclCampaign({ scenarios, from, to, report }: KclOptions): Promise<string[]> {
  const classes = await makeTempFolder()
  const builds = { from: await ofCommit(from, [MAIN]), to: to === undefined ? own : await ofCommit(to, [MAIN]) }
  const faults: string[] = []
  try {
    const classPath = await compile(classes.path)
    for (const scenario of scenarios) {
      const folder = await makeTempFolder()
      const run = new Run({ builds, classPath, report: line => report(`${scenario}, ${line}`) }, folder.path)
      await SCENARIOS[scenario](run).catch((error: Error) => run.faults.push(error.message))
      await run.close()
      faults.push(...run.faults.map(fault => `${scenario}, ${fault}; see ${folder.path}`))
      if (run.faults.length === 0) await folder.remove()
    }
    return faults
  } finally {
    await Promise.all([classes, builds.from, builds.to].map(each => each.remove()))
  }
}

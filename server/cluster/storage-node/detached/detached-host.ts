/**
 * Keeps the detached stores of a node, and passes the work on them to threads. The main process answers for all of them.
 * Only `freeze` runs in the process that has the replica.
 */
import type { BackgroundTask } from '../../../base/async/background-task.ts'
import { Periodic } from '../../../base/async/periodic.ts'
import type { Random } from '../../../base/random.ts'
import type { JobBudget } from '../../../base/scheduler/job-budget.ts'
import { jobThreadCount, ModuleThread } from '../../../base/threads/module-thread.ts'
import { WorkLost } from '../../../engine/detached/errors.ts'
import type { StoreMethods, StoreRef } from '../../../engine/detached/open-stores.ts'
import { NotLeading } from '../../../engine/replica/errors.ts'
import type { Totals } from '../../../engine/store/foreign-rows.ts'
import type { Keyring } from '../../../ports/encryption/keyring.ts'
import type { TableKeys } from '../../../ports/encryption/table-keys.ts'
import { PARALLEL_JOBS } from '../../../ports/metadata/keys.ts'
import type { Metadata } from '../../../ports/metadata/metadata.ts'
import { WatchedMap } from '../../../ports/metadata/watched-map.ts'
import type { Detached, DetachedStores, InSession } from '../../state/detached-stores.ts'
import type { DetachedKind } from '../stores/partition-stores.ts'
import { BuiltCopies, type BuiltCopiesDeps } from './built-copies.ts'
import { Freezer, type FreezerDeps } from './freezer.ts'
import { type StoreThread, StoreThreads } from './store-threads.ts'

export type DetachedHostDeps = FreezerDeps &
  BuiltCopiesDeps & {
    /** The program of the thread, which offers `StoreMethods`. The simulation gives a stand-in for all threads. */
    program: URL | StoreThread
    budget?: JobBudget
    metadata: Metadata
    encryption?: TableKeys
    childNumber?: number
    random: Random
  }

/** An open store keeps the indexes of its files in memory. `usedAt` is a monotonic time. */
type Opened = { attempt: string; usedAt: number; keyring: Keyring | undefined; isWritten: boolean }

/** Other processes wait 10 seconds for a call, so a thread stops resting once a call has lasted this long. */
const PATIENCE_MS = 4000
const SWEEP_MS = 5000
/** A late call can create a store after its job has ended, so the folder is searched for this long after a change. */
const SEARCH_MS = 5 * 60_000

export class DetachedHost implements DetachedStores, BackgroundTask {
  readonly #deps: DetachedHostDeps
  readonly #freezer: Freezer
  readonly #copies: BuiltCopies
  readonly #threads: StoreThreads
  readonly #opened = new Map<string, Opened>()
  readonly #jobs = new WatchedMap(PARALLEL_JOBS, () => true)
  readonly #sweeping: Periodic
  readonly #sessions = new Map<string, string>()
  readonly #completing = new Map<string, Promise<object>>()
  #searchesUntil = 0
  #isStopped = false

  constructor(deps: DetachedHostDeps) {
    this.#deps = deps
    this.#freezer = new Freezer(deps)
    this.#copies = new BuiltCopies(deps)
    const { program } = deps
    this.#threads = new StoreThreads(jobThreadCount(), isInUse =>
      'call' in program
        ? program
        : new ModuleThread<StoreMethods>(program, {
            errorClasses: [WorkLost],
            budget: deps.budget,
            patienceMs: PATIENCE_MS,
            isInUse,
            onFailure: () => this.#sessions.clear(),
          }),
    )
    const failed = (err: Error) => deps.logger.warn({ err }, 'cannot remove the files of a finished job; retrying')
    this.#sweeping = new Periodic(deps.clock, SWEEP_MS, () => this.#sweep(), failed)
  }

  async start(): Promise<void> {
    const { metadata, clock, childNumber } = this.#deps
    if (childNumber) return
    this.#sweeping.start()
    await this.#jobs.start(metadata, changes => {
      this.#searchesUntil = clock.monotonic() + SEARCH_MS
      if (changes.some(({ value }) => !value)) this.#sweeping.runAfter(0)
    })
  }

  async stop(): Promise<void> {
    this.#isStopped = true
    this.#jobs.stop()
    this.#sweeping.stop()
    await Promise.all(this.#copies.list().map(({ path }) => this.#copies.end(path)))
    for (const path of this.#opened.keys()) await this.#close(path, false)
    await this.#threads.close()
  }

  measure: DetachedStores['measure'] = async () => {
    const { stores } = this.#deps
    await stores.measure([])
    const { room, volumeBytes } = stores
    return room === undefined || !volumeBytes ? {} : { space: { room, volumeBytes } }
  }

  freeze: DetachedStores['freeze'] = async ({ start, ...store }) => ({
    scanned: await this.#freezer.freeze(store.partition, start, this.#pathOf(store, 'frozen')),
  })

  readObject: DetachedStores['readObject'] = async ({ start, scanned, after, before, ...store }) =>
    this.#threads.call('readObject', await this.#existing(store, 'frozen'), { start, scanned, after, before })

  discard: DetachedStores['discard'] = store => this.#remove(this.#pathOf(store, 'frozen')).then(() => ({}))

  begin: DetachedStores['begin'] = async ({ hidesKeys, ...store }) => {
    await this.#threads.call('begin', await this.#refOf(store, 'building'), { hidesKeys })
    return {}
  }

  load: DetachedStores['load'] = async ({ bytes, ...store }) => {
    await this.#deps.stores.checkRoom()
    return this.#build(store, ref => this.#threads.call('load', ref, { bytes }))
  }

  readBack: DetachedStores['readBack'] = ({ after, table, ...store }) =>
    this.#build(store, ref => this.#threads.call('readBack', ref, { after, table }))

  sync: DetachedStores['sync'] = store => this.#build(store, ref => this.#threads.call('sync', ref))

  /** A repeated call must not open the store while the first one renames it. */
  complete: DetachedStores['complete'] = ({ totals, ...store }) => {
    const path = this.#pathOf(store, 'building')
    const forget = () => this.#completing.delete(path)
    if (!this.#completing.has(path)) this.#completing.set(path, this.#complete(store, totals).finally(forget))
    return this.#completing.get(path)!
  }

  copy: DetachedStores['copy'] = async ({ from, ...store }) => {
    if (this.#isStopped) throw new NotLeading('the node is closing')
    return this.#copies.begin(store, from)
  }

  async #complete(store: Detached, totals: Totals): Promise<object> {
    const { stores } = this.#deps
    const [building, built] = [this.#pathOf(store, 'building'), this.#pathOf(store, 'built')]
    if (await stores.fileSystem.exists(built)) return stores.syncFolder().then(() => ({}))
    await this.#build(store, ref => this.#threads.call('complete', ref, totals))
    await this.#close(building, true)
    this.#sessions.delete(building)
    await stores.install(building, built)
    return {}
  }

  /** A failure may take back the unsynced rows of any caller, so it ends the store's session. */
  async #build<T>(store: Detached, work: (ref: StoreRef) => Promise<T>): Promise<T & InSession> {
    const ref = await this.#existing(store, 'building')
    const session = this.#sessions.get(ref.path) ?? this.#deps.random.uuid()
    this.#sessions.set(ref.path, session)
    const result = await this.#endingSession(ref.path, work(ref))
    if (session !== this.#sessions.get(ref.path)) throw new NotLeading('the work on a store was interrupted')
    return { ...result, session }
  }

  #endingSession<T>(path: string, work: Promise<T>): Promise<T> {
    return work.catch(error => {
      this.#sessions.delete(path)
      throw error
    })
  }

  /** The thread would create a missing store. */
  async #existing(store: Detached, kind: DetachedKind): Promise<StoreRef> {
    if (await this.#deps.stores.fileSystem.exists(this.#pathOf(store, kind))) return this.#refOf(store, kind)
    throw new WorkLost(`the node no longer has its ${kind} store of the partition ${store.partition}`)
  }

  async #refOf(store: Detached, kind: DetachedKind): Promise<StoreRef> {
    const { encryption, clock } = this.#deps
    const path = this.#pathOf(store, kind)
    const keyring = this.#opened.get(path)?.keyring ?? (await encryption?.keyring(store.tableId))
    if (this.#isStopped) throw new NotLeading('the node is closing')
    this.#opened.set(path, {
      attempt: store.attempt,
      usedAt: clock.monotonic(),
      keyring,
      isWritten: kind === 'building',
    })
    return { path, partition: store.partition, keys: keyring?.copy() }
  }

  #pathOf({ partition, attempt }: Detached, kind: DetachedKind): string {
    return this.#deps.stores.detached(partition, attempt, kind)
  }

  async #close(path: string, saves: boolean): Promise<void> {
    if (!this.#opened.delete(path)) return
    await this.#endingSession(path, this.#threads.call('close', path, saves))
  }

  async #remove(path: string): Promise<void> {
    await this.#copies.end(path)
    await this.#close(path, false)
    this.#sessions.delete(path)
    await this.#deps.stores.deleteStore(path)
  }

  /** A frozen copy keeps replaced files alive. On a full disk it is given up, so that deletes can free space. */
  async #sweep(): Promise<void> {
    const { stores, clock } = this.#deps
    for (const [path, { attempt, usedAt, isWritten }] of this.#opened) {
      // The folder of an open store may be gone. Saving the store would create the folder again.
      if (!(await this.#isWanted(attempt))) await this.#remove(path)
      else if (clock.monotonic() - usedAt > SWEEP_MS) await this.#close(path, isWritten)
    }
    for (const { path, attempt } of this.#copies.list()) if (!(await this.#isWanted(attempt))) await this.#remove(path)
    if (this.#jobs.size === 0 && clock.monotonic() > this.#searchesUntil) return
    for (const { path, attempt, kind } of await stores.listDetached())
      if (!(await this.#isWanted(attempt)) || (kind === 'frozen' && stores.room === 0)) await this.#remove(path)
  }

  /** The metadata is read too, because the watch may not have seen a new job yet. */
  async #isWanted(attempt: string): Promise<boolean> {
    return this.#jobs.has(attempt) || (await this.#deps.metadata.get(PARALLEL_JOBS + attempt)) !== undefined
  }
}

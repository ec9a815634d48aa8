/** Makes a replica searchable as soon as its schema says that it belongs to a vector index. */
import type { Neighbour, SearchRequest } from '../../partition/vector-search.ts'
import type { Store } from '../../store/store.ts'
import type { ReplicaDeps } from '../deps.ts'
import { NotLeading } from '../errors.ts'
import type { Applier } from '../log/applier.ts'
import { ResidentVectors } from './resident-vectors.ts'
import { searchPartition } from './search.ts'

export type ReplicaVectorsDeps = Pick<ReplicaDeps, 'vectorThreads' | 'clock' | 'logger'> & {
  partition: string
  store: Store
  applier: Applier
  /** Errors: NotLeading if the replica may not serve reads. */
  checkReadable(): void
}

export class ReplicaVectors {
  readonly #deps: ReplicaVectorsDeps
  #resident: ResidentVectors | undefined
  #isClosed = false

  constructor(deps: ReplicaVectorsDeps) {
    this.#deps = deps
    deps.applier.onVectors = entries => {
      for (const { entry } of entries) if (entry.kind === 'feed') this.#resident?.applied(entry.effects)
      this.#start()
    }
    this.#start()
  }

  /** Errors: those of `searchPartition`. */
  async search(request: SearchRequest): Promise<Neighbour[]> {
    const { store, vectorThreads, clock, checkReadable } = this.#deps
    checkReadable()
    if (!this.#resident) throw new NotLeading('the partition does not know its vector index yet')
    return searchPartition({ store, vectors: this.#resident, threads: vectorThreads!, clock, checkReadable }, request)
  }

  get isLoading(): boolean {
    return this.#resident?.isLoading === true
  }

  close(): void {
    this.#isClosed = true
    this.#resident?.close()
  }

  #start(): void {
    const { applier, store, vectorThreads: threads } = this.#deps
    const { table, index } = applier.schema ?? {}
    if (this.#resident || this.#isClosed || !index?.vector || !threads) return
    const own = { table: table!.key, index, items: store.items, count: () => applier.state.items }
    this.#resident = new ResidentVectors({ ...this.#deps, ...own, threads })
  }
}

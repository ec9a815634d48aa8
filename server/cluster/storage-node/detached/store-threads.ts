/** Divides the detached stores among threads. A store stays on its thread while it may be open, so it has one writer. */
import type { ModuleThread } from '../../../base/threads/module-thread.ts'
import type { StoreMethods } from '../../../engine/detached/open-stores.ts'

export type StoreThread = Pick<ModuleThread<StoreMethods>, 'call' | 'close'>

export class StoreThreads {
  readonly #threads: StoreThread[]
  /**
   * The thread of each store, by path. Each call stores a new object here, so that `close` can tell whether another
   * call has followed it.
   */
  readonly #places = new Map<string, { thread: StoreThread }>()

  constructor(count: number, create: (isInUse: () => boolean) => StoreThread) {
    this.#threads = Array.from({ length: count }, (_, at) => create(() => this.#storesOn(this.#threads[at]!) > 0))
  }

  call<N extends keyof StoreMethods>(name: N, ...args: Parameters<StoreMethods[N]>) {
    const [store] = args
    const path = typeof store === 'string' ? store : store.path
    const place = { thread: this.#places.get(path)?.thread ?? this.#emptiest() }
    this.#places.set(path, place)
    return place.thread.call(name, ...args).finally(() => {
      if (name === 'close' && this.#places.get(path) === place) this.#places.delete(path)
    })
  }

  async close(): Promise<void> {
    await Promise.all(this.#threads.map(thread => thread.close()))
  }

  #emptiest(): StoreThread {
    return this.#threads.reduce((least, each) => (this.#storesOn(each) < this.#storesOn(least) ? each : least))
  }

  #storesOn(thread: StoreThread): number {
    return this.#places.values().reduce((sum, place) => sum + Number(place.thread === thread), 0)
  }
}

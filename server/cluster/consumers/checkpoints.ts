/** Batches the checkpoints of a consumer's partitions, so that a process makes only a few commits per second. */
import { type Clock, sleep } from '../../base/clock.ts'
import type { Metadata, VersionGuard } from '../../ports/metadata/metadata.ts'

type Save = { guard?: VersionGuard; put: { key: string; value: string }; resolve(isSaved: Promise<boolean>): void }

/** Progress is saved within this time, which bounds repeated deliveries after a crash. */
const SAVE_MS = 500
/** These limits keep a commit within etcd's. A single larger checkpoint is committed alone. */
const MAX_SAVES = 100
const MAX_CHARACTERS = 1024 * 1024

export class Checkpoints {
  readonly #metadata: Metadata
  readonly #clock: Clock
  readonly #waiting: Save[] = []
  #isBusy = false
  #beat: Promise<void> | undefined

  constructor(metadata: Metadata, clock: Clock) {
    this.#metadata = metadata
    this.#clock = clock
  }

  /** Waits for the next save time, which all shards share. Errors: those of `wait`. */
  beat(wait: (ms: number) => Promise<void>): Promise<void> {
    this.#beat ??= sleep(this.#clock, SAVE_MS).then(() => (this.#beat = undefined))
    return Promise.race([this.#beat, wait(SAVE_MS)])
  }

  /** Returns false only if this checkpoint's own guard failed. Errors: those of a commit. */
  save(guard: VersionGuard | undefined, put: Save['put']): Promise<boolean> {
    return new Promise(resolve => {
      this.#waiting.push({ guard, put, resolve })
      if (!this.#isBusy) void this.#work()
    })
  }

  async #work(): Promise<void> {
    this.#isBusy = true
    while (this.#waiting.length > 0) {
      await new Promise<void>(resolve => this.#clock.soon(resolve))
      const saves = this.#take()
      const all = this.#commit(saves)
      // Each caller gets an error through `all`.
      const isRefused = await all.then(isSaved => !isSaved).catch(() => false)
      // A refusal does not say which guard failed, so each checkpoint is retried alone.
      for (const save of saves) save.resolve(isRefused && saves.length > 1 ? this.#commit([save]) : all)
    }
    this.#isBusy = false
  }

  #take(): Save[] {
    const keys = new Set<string>()
    let characters = 0
    for (const { put } of this.#waiting) {
      characters += put.value.length
      // A commit cannot put a key twice.
      if (keys.size === MAX_SAVES || keys.has(put.key) || (keys.size > 0 && characters > MAX_CHARACTERS)) break
      keys.add(put.key)
    }
    return this.#waiting.splice(0, keys.size)
  }

  #commit(saves: Save[]): Promise<boolean> {
    const guards = saves.flatMap(({ guard }) => guard ?? [])
    return this.#metadata.commit({ guards, puts: saves.map(({ put }) => put) })
  }
}

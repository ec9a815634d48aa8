/**
 * Remembers when keys and roles left the credentials file, so that their sessions stay invalid if a name returns.
 * The file cannot tell, because an entry that was added again looks like one that was always there. The metadata also
 * keeps the names of the last contents, which reveals the removals that happened while no server was running.
 */

import { hash } from 'node:crypto'
import { Periodic } from '../../../base/async/periodic.ts'
import type { Clock } from '../../../base/clock.ts'
import type { Logger } from '../../../base/logger.ts'
import { CREDENTIALS_FILE } from '../../../ports/metadata/keys.ts'
import type { Metadata } from '../../../ports/metadata/metadata.ts'
import { WatchedMap } from '../../../ports/metadata/watched-map.ts'

type RemovalDeps = { metadata: Metadata; clock: Clock; logger: Logger }

/** Names are stored as short digests, so that those of the largest file fit into one record. */
type FileRecord = { present: string[]; removedAt: Record<string, number> }

const NAME = 'entries'
const EMPTY: FileRecord = { present: [], removedAt: {} }
/** No session lasts longer than 36 hours. */
const KEEP_MS = 48 * 3_600_000
const RETRY_MS = 1000

export class Removals {
  readonly #deps: RemovalDeps
  readonly #stored = new WatchedMap<FileRecord>(CREDENTIALS_FILE)
  readonly #saving: Periodic
  /** The removals that this process saw. They apply at once, even while the metadata is unavailable. */
  #removedAt: FileRecord['removedAt'] = {}
  #present: string[] = []
  /** The time at which the file's contents were read, until they are saved. */
  #unsavedSince: number | undefined
  #hasFailed = false

  constructor(deps: RemovalDeps) {
    this.#deps = deps
    this.#saving = new Periodic(deps.clock, RETRY_MS, () => this.save())
  }

  start(onChange: () => void): Promise<void> {
    return this.#stored.start(this.#deps.metadata, onChange)
  }

  stop(): void {
    this.#stored.stop()
    this.#saving.stop()
  }

  /** Takes the IDs of the keys and roles that the file now has, and saves them in the background. */
  update(ids: string[]): void {
    const now = this.#deps.clock.now()
    const present = ids.map(digestOf).sort()
    const known = [...this.#present, ...(this.#stored.get(NAME) ?? EMPTY).present]
    this.#removedAt = latest([this.#removedAt, missing(known, present, now)], now)
    this.#present = present
    this.#unsavedSince = now
    this.#saving.start()
    this.#saving.runAfter(0)
  }

  /** Tells whether the key or role has left the file since this time. */
  hasLeftSince(id: string, time: number): boolean {
    const name = digestOf(id)
    return [this.#removedAt, this.#stored.get(NAME)?.removedAt].some(removedAt => (removedAt?.[name] ?? -1) >= time)
  }

  /** It never rejects. After a failure or a conflict, it is repeated in the background. */
  async save(): Promise<void> {
    if (this.#unsavedSince === undefined) return this.#saving.stop()
    const { metadata, logger } = this.#deps
    const key = CREDENTIALS_FILE + NAME
    try {
      const entry = await metadata.get(key)
      const present = this.#present
      const now = this.#unsavedSince
      if (now === undefined) return
      const stored: FileRecord = entry ? JSON.parse(entry.value) : EMPTY
      const removedAt = latest([stored.removedAt, this.#removedAt, missing(stored.present, present, now)], now)
      const value = JSON.stringify({ present, removedAt })
      const guards = [{ key, version: entry?.version ?? 0 }]
      if (value !== entry?.value && !(await metadata.commit({ guards, puts: [{ key, value }] }))) return
      if (this.#present === present) this.#unsavedSince = undefined
      this.#hasFailed = false
    } catch (error) {
      const message = 'Cannot record the keys and roles of the credentials file in the metadata. This is retried.'
      if (!this.#hasFailed) logger.warn({ reason: (error as Error).message }, message)
      this.#hasFailed = true
    }
  }
}

function missing(known: string[], present: string[], now: number): FileRecord['removedAt'] {
  return Object.fromEntries([...new Set(known).difference(new Set(present))].map(name => [name, now]))
}

/** Merges the times of removals, and drops those that no session can be older than. */
function latest(all: FileRecord['removedAt'][], now: number): FileRecord['removedAt'] {
  const merged: FileRecord['removedAt'] = {}
  for (const [name, time] of all.flatMap(each => Object.entries(each)))
    if (now - time < KEEP_MS) merged[name] = Math.max(time, merged[name] ?? time)
  return merged
}

function digestOf(id: string): string {
  return hash('sha256', id, 'base64url').slice(0, 8)
}

/** Finds everything that needs keys: tables, the streams of deleted tables, backups and archives. */

import type { Clock } from '../../../base/clock.ts'
import { qualifiedName } from '../../../data/model/account.ts'
import type { TableRecord } from '../../../data/model/table.ts'
import { DELETED_TABLES, TABLES } from '../../../ports/metadata/keys.ts'
import type { Metadata } from '../../../ports/metadata/metadata.ts'
import { WatchedMap } from '../../../ports/metadata/watched-map.ts'

/** `name` is for messages. `table` is absent if only backups are left. */
export type KeyUser = { tableId: string; name: string; table?: TableRecord }

/** Lists the tables that have backups or archives. */
export type BackedUpTables = () => Promise<KeyUser[]>

const BACKUPS_MS = 60_000

export class KeyUsers {
  readonly #tables = new WatchedMap<TableRecord>(TABLES)
  readonly #deleted = new WatchedMap<TableRecord>(DELETED_TABLES)
  readonly #clock: Clock
  readonly #listBackedUp: BackedUpTables
  #users: Map<string, KeyUser> | undefined
  #backedUp: { users: KeyUser[]; at: number } | undefined

  constructor(clock: Clock, listBackedUp: BackedUpTables) {
    this.#clock = clock
    this.#listBackedUp = listBackedUp
  }

  async start(metadata: Metadata): Promise<void> {
    const changed = () => (this.#users = undefined)
    await Promise.all([this.#tables.start(metadata, changed), this.#deleted.start(metadata, changed)])
  }

  stop(): void {
    this.#tables.stop()
    this.#deleted.stop()
  }

  /** Returns the users by table id. Backups may be a minute late. */
  async list(): Promise<ReadonlyMap<string, KeyUser>> {
    const at = this.#clock.monotonic()
    if (!this.#backedUp || at - this.#backedUp.at > BACKUPS_MS) {
      this.#backedUp = { users: await this.#listBackedUp(), at }
      this.#users = undefined
    }
    if (this.#users) return this.#users
    const users = new Map(this.#backedUp.users.map(user => [user.tableId, user]))
    for (const table of [...this.#deleted.values(), ...this.#tables.values()])
      users.set(table.id, { tableId: table.id, name: qualifiedName(table), table })
    return (this.#users = users)
  }

  /** Makes the next `list` read the backups again. */
  invalidate(): void {
    this.#backedUp = undefined
  }
}

/**
 * Manages a node's stores, and the marks in the metadata that distinguish a lost store from a new one. A
 * partition has a folder that is named after it.
 */

import { join } from 'node:path'
import { type FileSystem, reserveOf, systemFiles } from '../../../base/files/filesystem.ts'
import { invariant } from '../../../base/invariant.ts'
import type { Engine } from '../../../engine/store/engines/engine.ts'
import type { AppliedState } from '../../../engine/store/rows.ts'
import { Store } from '../../../engine/store/store.ts'
import { CREATED_STORES, STORE_POSITIONS } from '../../../ports/metadata/keys.ts'
import type { Metadata, VersionGuard } from '../../../ports/metadata/metadata.ts'
import { madeKey, replacedAt, STORE_BEGUN, STORE_MADE } from '../../state/records.ts'

/** The suffix of a copy that is being received. */
const INCOMING = '.incoming'
/** The suffix of a received copy whose files outlast an interruption. */
const PARTIAL = `.partial${INCOMING}`
/** The suffix of a stopped replica's store, which is kept for inspection after a rebuild. */
const ASIDE = '.stopped'
/** The suffix of a copy that is being sent, or of files that are being deleted. */
const OUTGOING = '.outgoing'
/** The suffix of a parent's clone, until the child of the split takes it. */
const CLONE = '.clone'

/** The name of a detached store has its partition, the attempt of its job, and its kind. */
const DETACHED = /^[\w-]+\.([\w-]+)\.(frozen|building|built)$/

export type DetachedKind = 'frozen' | 'building' | 'built'

/** `source` has sent the files. The copy `isAdvancing` unless its last attempt ended without adding one. */
export type PartialCopy = { source?: string; isAdvancing: boolean }

/** A copy would use up the disk's reserve. */
export class NoRoom extends Error {}

export class PartitionStores {
  readonly fileSystem: FileSystem
  /** The bytes received so far of each running copy, by partition. */
  readonly received = new Map<string, number>()
  /** The copies that are running or were interrupted, by partition. */
  readonly partials = new Map<string, PartialCopy>()
  readonly #folder: string | undefined
  readonly #metadata: Metadata
  readonly #node: string
  readonly #engine: Engine
  readonly #bytes = new Map<string, number>()
  #room: number | undefined
  #volumeBytes: number | undefined
  #hasHardLinks: boolean | undefined
  #copies = 0

  /** `folder` is undefined for in-memory partitions. */
  constructor(
    folder: string | undefined,
    metadata: Metadata,
    node: string,
    engine: Engine,
    fileSystem: FileSystem = systemFiles,
  ) {
    this.#engine = engine
    this.fileSystem = fileSystem
    this.#folder = folder
    this.#metadata = metadata
    this.#node = node
  }

  path(partition: string): string {
    return this.#folder === undefined ? ':memory:' : join(this.#folder, partition)
  }

  get isInMemory(): boolean {
    return this.#folder === undefined
  }

  /** Returns the path at which a child of a split completes its store. */
  incoming(partition: string): string {
    return this.path(partition) + INCOMING
  }

  /** Returns the folder for the files of another replica's store. */
  partial(partition: string): string {
    return this.path(partition) + PARTIAL
  }

  partialState(partition: string): PartialCopy {
    if (!this.partials.has(partition)) this.partials.set(partition, { isAdvancing: false })
    return this.partials.get(partition)!
  }

  async deletePartial(partition: string): Promise<void> {
    if (!this.partials.has(partition)) return
    await this.deleteStore(this.partial(partition))
    this.partials.delete(partition)
  }

  /** Returns a new path for a copy to send. */
  outgoing(partition: string): string {
    return `${this.path(partition)}.${++this.#copies}${OUTGOING}`
  }

  clone(parent: string, child: string): string {
    return `${this.path(parent)}.${child}${CLONE}`
  }

  /** See ../../state/detached-stores.ts. */
  detached(partition: string, attempt: string, kind: DetachedKind): string {
    const name = `${partition}.${attempt}.${kind}`
    invariant(DETACHED.test(name), `${JSON.stringify(name)} is not the name of a detached store`)
    return this.path(name)
  }

  async listDetached(): Promise<{ path: string; attempt: string; kind: DetachedKind }[]> {
    return (await this.fileSystem.list(this.#folder!)).flatMap(name => {
      const [, attempt, kind] = DETACHED.exec(name) ?? []
      return attempt === undefined ? [] : { path: this.path(name), attempt, kind: kind as DetachedKind }
    })
  }

  /** The free bytes beyond the reserve, as last measured. It is undefined for in-memory partitions. */
  get room(): number | undefined {
    return this.#room
  }

  /** The size of the disk, as last measured. */
  get volumeBytes(): number | undefined {
    return this.#volumeBytes
  }

  /** Whether a clone takes as much space as its original. It is false until the disk has been measured. */
  get lacksHardLinks(): boolean {
    return this.#hasHardLinks === false
  }

  /** Throws NoRoom if only the reserve is left. */
  async checkRoom(): Promise<void> {
    await this.#measureRoom()
    if (this.#room === 0) throw new NoRoom('the disk has too little room for another store')
  }

  /** Whether a compaction may write this much. It may use half of the reserve, because it frees space. */
  async hasRoomFor(bytes: number): Promise<boolean> {
    const space = await this.space()
    return !space?.size || space.free - reserveOf(space.size) / 2 >= bytes
  }

  /** Returns the last measured sizes of the partition's store and of a copy that is being received. */
  sizes(partition: string): { bytes: number; received: number } {
    return { bytes: this.#bytes.get(partition) ?? 0, received: this.received.get(partition) ?? 0 }
  }

  /** Updates `room` and `sizes`. A value that cannot be measured stays as it was. */
  async measure(partitions: string[]): Promise<void> {
    if (this.#folder === undefined) return
    await this.#measureRoom().catch(() => {})
    for (const partition of partitions) {
      const bytes = await this.bytesOf(partition)
      if (bytes !== undefined) this.#bytes.set(partition, bytes)
    }
  }

  /** Measures the partition's store, which any process of the node may host. Returns undefined if that fails. */
  async bytesOf(partition: string): Promise<number | undefined> {
    return this.fileSystem.size(this.path(partition)).catch(() => undefined)
  }

  async #measureRoom(): Promise<void> {
    const { size, free } = await this.fileSystem.space(this.#folder!)
    this.#room = Math.max(0, free - reserveOf(size))
    this.#volumeBytes = size
    this.#hasHardLinks ??= await this.fileSystem.hasHardLinks?.(this.outgoing(`links-${process.pid}`))
  }

  /** Returns the total and available bytes of the disk, or undefined for in-memory partitions. */
  space(): Promise<{ size: number; free: number }> | undefined {
    return this.#folder === undefined ? undefined : this.fileSystem.space(this.#folder)
  }

  /** Checks the format and owner of a closed store, and returns what it has applied. Errors: those of `Store.open`. */
  async inspect(path: string, partition: string): Promise<AppliedState> {
    const store = await Store.open(this.#engine, path, partition)
    const state = store.reader.state()
    await store.abandon()
    return state
  }

  /** Changes a closed store durably. Errors: those of `Store.open`, of `change` and of the disk. */
  async change(path: string, partition: string, change: (store: Store) => void): Promise<void> {
    const store = await Store.open(this.#engine, path, partition)
    try {
      change(store)
      await store.checkpoint()
    } finally {
      await store.abandon()
    }
  }

  /** Works like `inspect` for the partition's own store, which must exist. */
  applied(partition: string): Promise<AppliedState> {
    return this.inspect(this.path(partition), partition)
  }

  /** Deletes a closed store. It is renamed first, so that a crash leaves no part of it under its name. */
  async deleteStore(path: string): Promise<void> {
    const deleted = `${path}.${++this.#copies}${OUTGOING}`
    // A full disk may refuse the new name.
    if (await this.fileSystem.exists(path)) await this.fileSystem.rename(path, deleted).catch(() => {})
    for (const file of [path, deleted]) await this.fileSystem.remove(file)
  }

  /** Gives a complete and synced store its final name, durably. */
  async install(from: string, to: string): Promise<void> {
    await this.fileSystem.rename(from, to)
    await this.syncFolder()
  }

  syncFolder(): Promise<void> {
    return this.fileSystem.syncFolder(this.#folder!)
  }

  async #rename(partition: string, suffix: string): Promise<string> {
    const path = this.path(partition)
    if (await this.fileSystem.exists(path)) await this.fileSystem.rename(path, path + suffix)
    return path + suffix
  }

  /** Renames the partition's closed store so that nothing opens or deletes it, and returns the new path. */
  setAside(partition: string, time: number): Promise<string> {
    return this.#rename(partition, `.replaced-${time}`)
  }

  /** Keeps the closed store of a stopped replica for inspection, in place of earlier ones, and returns the new path. */
  async keepStopped(partition: string): Promise<string> {
    if (!(await this.isAbsent(partition))) await this.deleteStopped(partition)
    return this.#rename(partition, ASIDE)
  }

  deleteStopped(partition: string): Promise<void> {
    return this.deleteStore(this.path(partition) + ASIDE)
  }

  /** Deletes the partition's closed stores, except for one that a recovery has replaced. */
  async #remove(partition: string): Promise<void> {
    if (this.#folder === undefined) return
    const time = replacedAt(await this.#markOf(partition))
    if (time !== undefined) await this.setAside(partition, time)
    await this.deleteStore(this.path(partition))
    await this.deleteStopped(partition)
    await this.deletePartial(partition)
    this.#bytes.delete(partition)
  }

  /** Whether the partition's store does not exist. This is false for in-memory partitions. */
  async isAbsent(partition: string): Promise<boolean> {
    return this.#folder !== undefined && !(await this.fileSystem.exists(this.path(partition)))
  }

  /** Whether the store was created on this node and has been lost. */
  async isMissing(partition: string): Promise<boolean> {
    return (await this.isAbsent(partition)) && (await this.#markOf(partition)) === STORE_MADE
  }

  /** Whether the store exists although the metadata has no mark for it. */
  async isForgotten(partition: string): Promise<boolean> {
    return !(await this.isAbsent(partition)) && (await this.lacksMark(partition))
  }

  /** Whether the metadata does not know that this node has had the partition. In-memory partitions need no mark. */
  async lacksMark(partition: string): Promise<boolean> {
    return this.#folder !== undefined && (await this.#markOf(partition)) === undefined
  }

  /** Returns the partitions that have a mark for this node. */
  async made(): Promise<string[]> {
    const marks = (await this.#metadata.list(CREATED_STORES)).map(({ key }) =>
      key.slice(CREATED_STORES.length).split('/'),
    )
    return marks.flatMap(([partition, node]) => (node === this.#node ? partition! : []))
  }

  /** Marks a store before it is created, so that a crash cannot leave a store without a mark. */
  async begin(partition: string): Promise<void> {
    if ((await this.isAbsent(partition)) && !(await this.#markOf(partition))) await this.#mark(partition, STORE_BEGUN)
  }

  /**
   * Marks the store as created and measures it. At a start, that would be a third of the work for each partition, so one
   * that was marked before counts with the engine's `estimate` until the next `measure`.
   */
  async mark(partition: string, estimate = 0): Promise<void> {
    const mark = this.#folder === undefined ? STORE_MADE : await this.#markOf(partition)
    if (mark === undefined || mark === STORE_BEGUN) await this.#mark(partition, STORE_MADE)
    const isKnown = mark === STORE_MADE && estimate > 0 && this.#room !== undefined
    if (isKnown) this.#bytes.set(partition, estimate)
    else await this.measure([partition])
  }

  /** A local log forgets its position when all entries are trimmed. This record then still reveals an old store. */
  async savePosition(partition: string, position: number): Promise<void> {
    if (position > (await this.savedPosition(partition)))
      await this.#metadata.commit({ guards: [], puts: [{ key: STORE_POSITIONS + partition, value: String(position) }] })
  }

  async savedPosition(partition: string): Promise<number> {
    return Number((await this.#metadata.get(STORE_POSITIONS + partition))?.value ?? 0)
  }

  async #mark(partition: string, value: string): Promise<void> {
    await this.#metadata.commit({ guards: [], puts: [{ key: madeKey(partition, this.#node), value }] })
  }

  /** Deletes the partition's closed stores and their marks. If a guard fails, it keeps the marks and returns false. */
  async unmark(partition: string, guards: VersionGuard[] = []): Promise<boolean> {
    await this.#remove(partition)
    return this.#metadata.commit({
      guards,
      deletes: [madeKey(partition, this.#node), STORE_POSITIONS + partition],
    })
  }

  /**
   * Deletes unfinished copies, and the stores and marks of partitions that are not in `known`. Returns the partitions
   * whose stores were kept because they have no mark.
   */
  async removeOrphans(known: Set<string>): Promise<string[]> {
    const orphans = new Set<string>()
    for (const file of this.#folder === undefined ? [] : await this.fileSystem.list(this.#folder)) {
      if (isCopy(file)) await this.#removeCopy(file, known)
      const partition = /^([0-9a-f-]{36})(?:\.stopped)?$/.exec(file)?.[1]
      if (partition && !known.has(partition)) orphans.add(partition)
    }
    const forgotten: string[] = []
    for (const partition of orphans) {
      if (await this.#markOf(partition)) await this.#remove(partition)
      else forgotten.push(partition)
    }
    const marks = (await this.#metadata.list(CREATED_STORES))
      .map(({ key }) => key)
      .filter(key => this.#isOrphan(key, known))
    const positions = (await this.#metadata.list(STORE_POSITIONS)).map(({ key }) => key)
    const deletes = [...marks, ...positions.filter(key => !known.has(key.slice(STORE_POSITIONS.length)))]
    if (deletes.length > 0) await this.#metadata.commit({ guards: [], deletes })
    return forgotten
  }

  /** Deletes the unfinished copies that a crashed process has left of these partitions. */
  async removeCopies(partitions: Set<string>): Promise<void> {
    for (const file of this.#folder === undefined ? [] : await this.fileSystem.list(this.#folder))
      if (isCopy(file) && partitions.has(file.split('.')[0]!)) await this.#removeCopy(file, partitions)
  }

  /** A partial copy of a partition that is still `wanted` is kept until its replica opens or leaves. */
  async #removeCopy(file: string, wanted: Set<string>): Promise<void> {
    const partition = file.split('.')[0]!
    if (file === partition + PARTIAL && wanted.has(partition)) this.partialState(partition)
    else await this.fileSystem.remove(join(this.#folder!, file))
  }

  async #markOf(partition: string): Promise<string | undefined> {
    return (await this.#metadata.get(madeKey(partition, this.#node)))?.value
  }

  #isOrphan(key: string, known: Set<string>): boolean {
    const [partition, node] = key.slice(CREATED_STORES.length).split('/')
    return node === this.#node && !known.has(partition!)
  }
}

function isCopy(file: string): boolean {
  return [INCOMING, OUTGOING, CLONE].some(suffix => file.includes(suffix))
}

/**
 * A storage node's copy of the metadata, from which `tavola recover` restores a lost etcd.
 *
 * INV-D1  A node acts on a partition record only after it has tried to save that change and all earlier ones. It waits
 * at most one second for the disk, and goes on if the write fails, so its file can be behind its replicas.
 * INV-D2  A copy never goes back. Metadata that is older than a copy is suspended for all processes.
 */

import { Periodic } from '../../base/async/periodic.ts'
import { retryUntilAborted } from '../../base/async/retry.ts'
import { abortedWhen } from '../../base/async/signal.ts'
import { SingleFlight } from '../../base/async/single-flight.ts'
import { withTimeout } from '../../base/async/timeout.ts'
import type { Clock } from '../../base/clock.ts'
import { invariant } from '../../base/invariant.ts'
import type { Logger } from '../../base/logger.ts'
import { COPY_MARKS, PARTITIONS, REMOVED_MARKS } from '../../ports/metadata/keys.ts'
import { type Metadata, type MetadataChange, type MetadataEntry, MetadataLost } from '../../ports/metadata/metadata.ts'
import { type Installation, suspension } from '../state/installation/installation.ts'
import type { CopiedRecord, MetadataCopy } from '../state/installation/recovery-calls.ts'
import { holdersOf, nodeKey } from '../state/records.ts'
import { isSchemaSource } from '../state/tables/derived-schemas.ts'
import {
  CopyKey,
  type Encryption,
  isCopied,
  isProgress,
  partitionsOf,
  predates,
  removedUpTo,
  withoutSecrets,
} from './copies.ts'
import { type JournalFile, journalLine, parseJournal } from './copy-journal.ts'

type Followed = { metadata: Metadata; installation: Installation }

export type NodeCopyDeps = { node: string; file: JournalFile; encryption: Encryption; clock: Clock; logger: Logger }

type Listener = (changes: MetadataChange[]) => void

/** The delay of progress records, and of another attempt after a failure. */
const LATER_MS = 5000
/** A node whose disk is stalled must still follow its partition records. */
const SAVE_WAIT_MS = 1000
const MARK_PAUSE_MS = 1000
const RETRY_MS = 200
/** The file is rewritten when it has grown by its first line's size and this much. */
const SLACK_BYTES = 1024 * 1024

export class NodeCopy {
  /** This is undefined until the node has followed the metadata once. */
  copy: MetadataCopy | undefined
  readonly #deps: NodeCopyDeps
  readonly #key: CopyKey
  readonly #markKey: string
  /** The whole entries of the records that have secrets. */
  readonly #secrets = new Map<string, MetadataEntry>()
  readonly #unsaved = new Set<string>()
  readonly #saving = new SingleFlight(() => this.#write())
  readonly #encrypting = new SingleFlight(() => this.#encryptSecrets())
  readonly #later: Periodic
  readonly #marking: Periodic
  /** This is undefined until `start`. */
  #source: Followed | undefined
  /** The bytes that may be appended before the file is rewritten. */
  #room = -1
  #isForeign = false
  #isFailing = false
  #isMarkDue = false
  #isStopped = false
  #suspending: Promise<unknown> | undefined
  #listener: Listener | undefined
  #delivered: Promise<unknown> = Promise.resolve()
  #unwatch = () => {}

  constructor(deps: NodeCopyDeps) {
    this.#deps = deps
    this.#key = new CopyKey(deps.encryption)
    this.#markKey = COPY_MARKS + deps.node
    this.#later = new Periodic(deps.clock, LATER_MS, () => this.#catchUp())
    this.#marking = new Periodic(deps.clock, MARK_PAUSE_MS, () => this.#mark())
  }

  /** Everything but `load`, `verify` and `stop` runs only after the first listing of the metadata. */
  get #current(): MetadataCopy {
    invariant(this.copy !== undefined, 'the copy of the metadata is used before it exists')
    return this.copy
  }

  get #followed(): Followed {
    invariant(this.#source !== undefined, 'the copy of the metadata was not started')
    return this.#source
  }

  async load(): Promise<void> {
    this.copy = parseJournal(await this.#deps.file.read())
  }

  /** Follows the metadata. Returns false if that is older than the copy, and was suspended. Errors: MetadataUnavailable. */
  async start(metadata: Metadata, installation: Installation): Promise<boolean> {
    this.#source = { metadata, installation }
    let isFirst = true
    this.#unwatch = await metadata.watch('', (changes, revision) => {
      const copied = changes.filter(({ key }) => isCopied(key))
      invariant(revision !== undefined, 'metadata without revisions cannot be copied')
      if (isFirst) this.#begin(copied, revision)
      else this.#take(copied, revision)
      isFirst = false
    })
    await this.#suspending
    // The next start of any node tries again.
    if (!this.#suspending)
      await this.#removeMarks(metadata).catch(err =>
        this.#deps.logger.debug({ err }, 'cannot remove the marks of former nodes'),
      )
    return !this.#suspending
  }

  async stop(): Promise<void> {
    this.#isStopped = true
    this.#unwatch()
    this.#later.stop()
    this.#marking.stop()
    await this.#saving.run()
  }

  /** Keeps a node from leading on older metadata that its watch has not delivered yet. Errors: MetadataUnavailable. */
  async verify(): Promise<void> {
    const known = this.copy?.records[this.#markKey]?.version ?? 0
    const metadata = this.#source?.metadata
    if (metadata && known > 0) {
      const version = (await metadata.get(this.#markKey))?.version
      if ((version ?? removedUpTo((await metadata.get(REMOVED_MARKS))?.value)) < known) this.#suspend()
    }
    if (this.#suspending) throw new MetadataLost()
  }

  /** Works like a watch of the partition records, and of the tables that hold their schemas (INV-D1). */
  async watchPartitions(listener: Listener): Promise<() => void> {
    const changes = Object.entries(this.#current.records).flatMap(([key, { value, version }]) =>
      value === undefined ? [] : { key, entry: { key, value, version } },
    )
    this.#listener = listener
    await this.#deliver(changes.filter(concernsPartitions))
    return () => (this.#listener = undefined)
  }

  #deliver(changes: MetadataChange[]): Promise<unknown> {
    // Only the timeout is ignored here. A failed write is logged and repeated.
    const saved = withTimeout(this.#deps.clock, SAVE_WAIT_MS, this.#saving.run()).catch(() => {})
    this.#delivered = Promise.all([this.#delivered, saved]).then(() => this.#listener?.(changes))
    return this.#delivered
  }

  /** Compares the first listing with the copy. The keys that it lacks count as deleted. */
  #begin(listed: MetadataChange[], revision: number): void {
    const { id, generation = 0 } = this.#followed.installation
    // A copy of another installation counts as older than any generation.
    const copied = this.copy?.id === id ? (this.copy.generation ?? 0) : -1
    if (copied > generation) {
      this.#suspend()
      return
    }
    if (copied < generation) {
      this.#isForeign = this.copy !== undefined
      this.copy = { ...this.#followed.installation, revision: 0, time: this.#deps.clock.now(), records: {} }
    }
    const present = new Set(listed.map(({ key }) => key))
    const gone = Object.keys(this.#current.records).filter(key => !present.has(key))
    this.#take([...listed, ...gone.map(key => ({ key, entry: undefined }))], revision)
  }

  #take(changes: MetadataChange[], revision: number): void {
    if (this.#suspending) return
    const copy = this.#current
    if (goesBack(copy, changes, revision)) {
      this.#suspend()
      return
    }
    copy.revision = revision
    const changed = changes.filter(change => this.#apply(change))
    if (changed.length > 0 || this.#key.isDue) this.#later.start()
    if (this.#key.isDue && this.#secrets.size > 0 && this.#encrypting.isIdle && !this.#isFailing)
      void this.#encrypting.run()
    if (changed.every(({ key }) => isProgress(key))) return
    copy.time = this.#deps.clock.now()
    const partitions = changed.filter(concernsPartitions)
    if (this.#listener && partitions.length > 0) void this.#deliver(partitions)
    else void this.#saving.run()
    this.#requestMark()
  }

  #requestMark(): void {
    this.#isMarkDue = true
    if (this.#marking.isStarted) return
    this.#marking.start()
    this.#marking.runAfter(0)
  }

  /** Returns whether the copy has changed. */
  #apply(change: MetadataChange): boolean {
    const { key, entry } = change
    const { records } = this.#current
    this.#key.notice(change)
    const value = entry && withoutSecrets(key, entry.value, this.#deps.encryption.isEnabled)
    if (entry && value !== entry.value) this.#secrets.set(key, entry)
    else this.#secrets.delete(key)
    // The stored copy may have more of the same value in clear text.
    if (records[key]?.version === entry?.version && records[key]?.value === value) return false
    if (entry) records[key] = this.#withSecret(key, { version: entry.version, value })
    else delete records[key]
    this.#unsaved.add(key)
    return true
  }

  /** While there is no key, a secret is left out. Its earlier value must not stay, because it may have been revoked. */
  #withSecret(key: string, record: CopiedRecord): CopiedRecord {
    const { current } = this.#key
    const secret = this.#secrets.get(key)
    if (!secret || !current || current.wrapped !== this.#current.keys) return record
    return { ...record, sealed: current.key.encrypt(secret.value, key).toString('base64') }
  }

  async #encryptSecrets(): Promise<void> {
    let keys: MetadataCopy['keys']
    try {
      keys = await this.#key.renew()
    } catch (error) {
      return this.#failed(error, 'cannot encrypt the secrets in the copy of the metadata; retrying')
    }
    if (!keys || this.#isStopped) return
    const copy = this.#current
    copy.keys = keys
    for (const [key, { version, value }] of Object.entries(copy.records))
      copy.records[key] = this.#withSecret(key, { version, value })
    for (const key of this.#secrets.keys()) this.#unsaved.add(key)
    this.#room = -1
    await this.#saving.run()
  }

  async #catchUp(): Promise<void> {
    const lacksKey = () => this.#key.isDue && this.#secrets.size > 0
    if (lacksKey()) await this.#encrypting.run()
    await this.#saving.run()
    if (lacksKey() || this.#unsaved.size > 0) return
    this.#isFailing = false
    this.#later.stop()
  }

  async #write(): Promise<void> {
    if (this.#unsaved.size === 0) return
    const { file } = this.#deps
    const copy = this.#current
    const keys = [...this.#unsaved]
    const isWhole = this.#room < 0
    const line = journalLine(copy, isWhole ? Object.keys(copy.records) : keys)
    this.#unsaved.clear()
    this.#room = isWhole ? line.length + SLACK_BYTES : this.#room - line.length
    try {
      if (this.#isForeign) await file.setAside()
      this.#isForeign = false
      await (isWhole ? file.replace(line) : file.append(line))
    } catch (error) {
      // The file may end within a line.
      this.#room = -1
      for (const key of keys) this.#unsaved.add(key)
      this.#failed(error, 'cannot write the copy of the metadata; retrying')
    }
  }

  #failed(err: unknown, message: string): void {
    if (!this.#isFailing) this.#deps.logger.warn({ err }, message)
    this.#isFailing = true
    if (!this.#isStopped) this.#later.start()
  }

  /**
   * Rewrites this node's mark, a key that reveals a restored etcd snapshot. A snapshot that only lacks newer keys would
   * look as if those keys had been deleted. The mark is rewritten after every change, so such a snapshot has an older
   * version of the mark. The guard keeps this write from overwriting that evidence.
   */
  async #mark(): Promise<void> {
    if (!this.#isMarkDue || this.#suspending) return this.#marking.stop()
    this.#isMarkDue = false
    const key = this.#markKey
    const commit = {
      guards: [{ key, version: this.#current.records[key]?.version ?? 0 }],
      puts: [{ key, value: '{}' }],
    }
    if (!(await this.#followed.metadata.commit(commit).catch(() => false))) this.#isMarkDue = true
  }

  /**
   * Removes the marks of nodes that are down and hold nothing. The highest version of the removed marks is recorded, so
   * that such a node can return without taking the removal for an etcd snapshot.
   */
  async #removeMarks(metadata: Metadata): Promise<void> {
    const records = Object.entries(this.#current.records)
    const holders = partitionsOf(this.#current).flatMap(holdersOf)
    const kept = new Set([REMOVED_MARKS, this.#markKey, ...holders.map(node => COPY_MARKS + node)])
    for (const [key, { version }] of records.filter(([key]) => key.startsWith(COPY_MARKS) && !kept.has(key))) {
      const before = await metadata.get(REMOVED_MARKS)
      const guards = [
        { key, version },
        { key: nodeKey(key.slice(COPY_MARKS.length)), version: 0 },
        { key: REMOVED_MARKS, version: before?.version ?? 0 },
      ]
      const value = String(Math.max(version, removedUpTo(before?.value)))
      await metadata.commit({ guards, puts: [{ key: REMOVED_MARKS, value }], deletes: [key] })
    }
  }

  /** INV-D2 */
  #suspend(): void {
    if (this.#suspending) return
    const { node, clock, logger } = this.#deps
    const { metadata, installation } = this.#followed
    logger.error({}, "etcd is older than this node's copy of the metadata, and is suspended; run `tavola recover`")
    // A closed fence means that etcd is suspended or lost already.
    const suspend = () =>
      metadata.commit(suspension({ ...installation, witness: node })).catch(error => {
        if (!(error instanceof MetadataLost)) throw error
      })
    this.#suspending = retryUntilAborted(
      clock,
      { pauseMs: RETRY_MS, signal: abortedWhen(() => this.#isStopped) },
      suspend,
    )
  }
}

function concernsPartitions(change: MetadataChange): boolean {
  return change.key.startsWith(PARTITIONS) || isSchemaSource(change.key)
}

/** Whether the changes come from a state of the metadata before the copy (INV-D2). */
function goesBack(copy: MetadataCopy, changes: MetadataChange[], revision: number): boolean {
  const removal = changes.findLast(({ key }) => key === REMOVED_MARKS)
  const removed = removedUpTo((removal ? removal.entry : copy.records[REMOVED_MARKS])?.value)
  return revision < copy.revision || changes.some(({ key, entry }) => predates(copy, key, entry?.version, removed))
}

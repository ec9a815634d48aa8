/**
 * Sends and receives a partition's files as one stream. It has a magic line, each file with a line of JSON before it,
 * and then a checksum of all that.
 *
 * An interrupted copy continues, even after a restart of either node. The receiver keeps its complete files, and offers
 * their names and hashes with the next request. The sender makes a new copy of its store, and omits the content of each
 * file that the receiver already has. That covers most files, because RocksDB never changes a table file. The result is
 * the sender's new copy byte for byte, so the sender remembers nothing, and another sender can continue the copy.
 */

import { createHash } from 'node:crypto'
import { dirname, join } from 'node:path'
import type { FileSystem } from '../../../base/files/filesystem.ts'
import type { CopyRequest, HeldFile } from '../../../engine/replica/node-client.ts'
import type { Replica } from '../../../engine/replica/replica.ts'
import { asBuffer } from '../../../ports/encryption/data-key.ts'
import type { PartialCopy, PartitionStores } from '../stores/partition-stores.ts'
import { CopyChecksum, DIGEST_BYTES, MAGIC } from './copy-checksum.ts'

const CHUNK_BYTES = 1024 * 1024
const HEAD_BYTES = 256
/** A name stays within the folder of the copy. */
const NAME = /^(\w+\/)?\w[\w.-]*$/

/** A file has this suffix until it is synced. */
const UNFINISHED = '.part'

type FileHead = { name: string; bytes: number; isHeld?: true }

/** The folder that receives a store. `state` and `count` follow the files and bytes that have arrived. */
export type Target = { folder: string; state?: PartialCopy; count?(bytes: number): void }

/** Slows down a stream of bytes. */
export type Pace = (chunks: AsyncIterable<Uint8Array>) => AsyncIterable<Uint8Array>

/** Streams a consistent copy of the replica's files. The copy consists of hard links. Errors: those of the disk. */
export async function* sendCopy(
  replica: Replica,
  stores: PartitionStores,
  request: CopyRequest = {},
  pace: Pace = chunks => chunks,
): AsyncIterable<Uint8Array> {
  const path = stores.outgoing(replica.partition)
  try {
    await replica.copyTo(path)
    yield* withChecksum(packed(path, stores.fileSystem, request, pace))
  } finally {
    await stores.fileSystem.remove(path)
  }
}

/**
 * Streams a store that a job has built. It is closed, and changes only after its replica has renamed it, so the copy is
 * consistent if the store still has its name at the end. Errors: those of the disk.
 */
export function sendBuilt(
  partition: string,
  attempt: string,
  stores: PartitionStores,
  pace: Pace,
): AsyncIterable<Uint8Array> {
  const path = stores.detached(partition, attempt, 'built')
  async function* files(): AsyncIterable<Uint8Array> {
    yield* packed(path, stores.fileSystem, {}, pace)
    if (!(await stores.fileSystem.exists(path))) throw new Error(`the built store of ${partition} is no longer here`)
  }
  return withChecksum(files())
}

async function* withChecksum(chunks: AsyncIterable<Uint8Array>): AsyncIterable<Uint8Array> {
  const hash = new CopyChecksum()
  for await (const chunk of chunks) {
    hash.update(chunk)
    yield chunk
  }
  yield hash.digest()
}

/** The held files come first, so that the receiver can delete its others before it needs their space. */
async function* packed(
  folder: string,
  fileSystem: FileSystem,
  { held = [] }: CopyRequest,
  pace: Pace,
): AsyncIterable<Uint8Array> {
  const lineOf = (head: FileHead) => Buffer.from(`${JSON.stringify(head).padEnd(HEAD_BYTES - 1)}\n`)
  const contentOf = (name: string) => pace(fileSystem.read(join(folder, name), CHUNK_BYTES))
  const missing: FileHead[] = []
  yield MAGIC
  for (const name of await fileSystem.filesIn(folder)) {
    const bytes = (await fileSystem.size(join(folder, name)))!
    const offer = held.find(file => file.name === name && file.bytes === bytes)
    if (offer && offer.sha256 === (await sha256Of(contentOf(name)))) yield lineOf({ name, bytes, isHeld: true })
    else missing.push({ name, bytes })
  }
  for (const head of missing) {
    yield lineOf(head)
    yield* contentOf(head.name)
  }
}

/** Returns the complete files of an interrupted copy. It reads them all. Errors: those of the disk and of `pace`. */
export async function heldFiles(partition: string, stores: PartitionStores, pace: Pace): Promise<HeldFile[]> {
  const { fileSystem } = stores
  const folder = stores.partial(partition)
  const held: HeldFile[] = []
  for (const name of (await fileSystem.exists(folder)) ? await fileSystem.filesIn(folder) : []) {
    if (name.endsWith(UNFINISHED)) continue
    const path = join(folder, name)
    const sha256 = await sha256Of(pace(fileSystem.read(path, CHUNK_BYTES)))
    held.push({ name, bytes: (await fileSystem.size(path))!, sha256 })
  }
  return held
}

async function sha256Of(chunks: AsyncIterable<Uint8Array>): Promise<string> {
  const hash = createHash('sha256')
  for await (const chunk of chunks) hash.update(chunk)
  return hash.digest('base64')
}

/**
 * Replaces the partition's files with a received copy once that is verified. `clear` removes the old ones. The complete
 * files are kept for the next attempt only if `chunks` fails.
 * Errors: those of `chunks`; a checksum mismatch; NoRoom; FatalError if the copy is too new or another partition's.
 */
export async function receiveCopy(
  partition: string,
  chunks: AsyncIterable<Uint8Array>,
  stores: PartitionStores,
  clear = () => stores.deleteStore(stores.path(partition)),
): Promise<void> {
  if (stores.isInMemory) throw new Error('a partition in memory cannot be rebuilt from the store of another replica')
  let isInterrupted = false
  async function* watched(): AsyncIterable<Uint8Array> {
    try {
      yield* chunks
    } catch (error) {
      isInterrupted = true
      throw error
    }
  }
  const folder = stores.partial(partition)
  const count = (bytes: number) => void stores.received.set(partition, stores.sizes(partition).received + bytes)
  stores.received.set(partition, 0)
  try {
    await receiveStore(partition, watched(), stores, { folder, state: stores.partialState(partition), count })
    await clear()
    await stores.install(folder, stores.path(partition))
  } finally {
    stores.received.delete(partition)
    if (!isInterrupted) await stores.deletePartial(partition)
  }
}

/** Fills the target's folder with a verified and synced store. Errors: those of `receiveCopy`. */
export async function receiveStore(
  partition: string,
  chunks: AsyncIterable<Uint8Array>,
  stores: PartitionStores,
  target: Target,
): Promise<void> {
  const input = new ByteReader(checked(chunks, stores, target))
  await unpack(input, stores.fileSystem, target).finally(() => input.close())
  await stores.inspect(target.folder, partition)
}

async function unpack(input: ByteReader, fileSystem: FileSystem, { folder, state, count }: Target): Promise<void> {
  const folders = new Set([folder])
  await fileSystem.makeFolder(folder)
  const unwanted = new Set(await fileSystem.filesIn(folder))
  const deleteUnwanted = async () => {
    for (const name of unwanted) await fileSystem.remove(join(folder, name))
    unwanted.clear()
  }
  let hasAdded = false
  try {
    if (!MAGIC.equals(Buffer.concat(await Array.fromAsync(input.take(MAGIC.length))))) throw damaged()
    while ((await input.peek(1)).length > 0) {
      const { name, bytes, isHeld } = headOf(Buffer.concat(await Array.fromAsync(input.take(HEAD_BYTES))))
      const path = join(folder, name)
      folders.add(dirname(path))
      if (isHeld) {
        if (!unwanted.delete(name) || (await fileSystem.size(path)) !== bytes) throw damaged()
        count?.(bytes)
        continue
      }
      await deleteUnwanted()
      await fileSystem.makeFolder(dirname(path))
      await fileSystem.write(path + UNFINISHED, input.take(bytes))
      await fileSystem.rename(path + UNFINISHED, path)
      hasAdded = true
      if (state) state.isAdvancing = true
    }
  } finally {
    if (state) state.isAdvancing = hasAdded
  }
  await deleteUnwanted()
  for (const path of folders) await fileSystem.syncFolder(path)
}

function headOf(line: Buffer): FileHead {
  const head = /^\{"name":"([^"]*)","bytes":(\d+)(,"isHeld":true)?\} *\n$/.exec(line.toString('latin1'))
  const [, name = '', bytes, isHeld] = head ?? []
  if (!NAME.test(name)) throw damaged()
  return { name, bytes: Number(bytes), ...(isHeld && { isHeld: true }) }
}

/** Reads a stream in parts of given lengths. */
class ByteReader {
  readonly #chunks: AsyncIterator<Uint8Array>
  #held: Buffer = Buffer.alloc(0)

  constructor(chunks: AsyncIterable<Uint8Array>) {
    this.#chunks = chunks[Symbol.asyncIterator]()
  }

  /** Returns the next bytes without taking them. They are fewer only at the end of the stream. */
  async peek(length: number): Promise<Buffer> {
    while (this.#held.length < length) {
      const { done, value } = await this.#chunks.next()
      if (done) break
      this.#held = this.#held.length === 0 ? asBuffer(value) : Buffer.concat([this.#held, value])
    }
    return this.#held.subarray(0, length)
  }

  async *take(length: number): AsyncIterable<Uint8Array> {
    for (let left = length; left > 0 && (await this.peek(1)).length > 0; ) {
      const part = this.#held.subarray(0, Math.min(left, this.#held.length))
      this.#held = this.#held.subarray(part.length)
      left -= part.length
      yield part
    }
  }

  async close(): Promise<void> {
    await this.#chunks.return?.()
  }
}

/** Yields the stream's bytes and verifies the trailing checksum. Errors: a mismatch; NoRoom. */
async function* checked(
  chunks: AsyncIterable<Uint8Array>,
  stores: PartitionStores,
  { count }: Target,
): AsyncIterable<Uint8Array> {
  const hash = new CopyChecksum()
  // The last bytes are held back, because they may be the checksum.
  let held: Uint8Array = Buffer.alloc(0)
  for await (const chunk of chunks) {
    await stores.checkRoom()
    count?.(chunk.length)
    const isLarge = chunk.length >= DIGEST_BYTES
    if (isLarge) {
      hash.update(held)
      yield held
    }
    const all = isLarge ? chunk : Buffer.concat([held, chunk])
    const bytes = all.subarray(0, Math.max(0, all.length - DIGEST_BYTES))
    held = all.subarray(bytes.length)
    hash.update(bytes)
    yield bytes
  }
  if (!hash.digest().equals(held)) throw damaged()
}

function damaged(): Error {
  return new Error('the store of another replica arrived damaged, or cut short')
}

/**
 * Sends and receives a partition's files as one stream. It has MAGIC, then each file with a line of JSON before it, and
 * then the SHA-256 of all that. A node of version 0.3 or earlier sends its SQLite file and the SHA-256 instead.
 */

import { createHash } from 'node:crypto'
import { dirname, join } from 'node:path'
import type { FileSystem } from '../../base/filesystem.ts'
import type { Replica } from '../../engine/replica/replica.ts'
import type { PartitionStores } from './partition-stores.ts'

const MAGIC = Buffer.from('Tavola files 6\n')
const CHUNK_BYTES = 1024 * 1024
const DIGEST_BYTES = 32
const HEAD_BYTES = 256
/** A name stays within the folder of the copy. */
const NAME = /^(\w+\/)?\w[\w.-]*$/

type FileHead = { name: string; bytes: number }

/** Streams a consistent copy of the replica's files. The copy consists of hard links. Errors: those of the disk. */
export async function* sendSnapshot(replica: Replica, stores: PartitionStores): AsyncIterable<Uint8Array> {
  const path = stores.outgoing(replica.partition)
  try {
    await replica.copyTo(path)
    const hash = createHash('sha256')
    for await (const chunk of packed(path, stores.fileSystem)) {
      hash.update(chunk)
      yield chunk
    }
    yield hash.digest()
  } finally {
    await stores.fileSystem.remove(path)
  }
}

async function* packed(folder: string, fileSystem: FileSystem): AsyncIterable<Uint8Array> {
  yield MAGIC
  for (const name of await fileSystem.filesIn(folder)) {
    const head: FileHead = { name, bytes: (await fileSystem.size(join(folder, name)))! }
    yield Buffer.from(`${JSON.stringify(head).padEnd(HEAD_BYTES - 1)}\n`)
    yield* fileSystem.read(join(folder, name), CHUNK_BYTES)
  }
}

/**
 * Replaces the partition's files with a received copy once that is verified. `clear` removes the old ones.
 * Errors: a checksum mismatch; NoRoom; FatalError if the copy is too new or another partition's.
 */
export async function receiveSnapshot(
  partition: string,
  chunks: AsyncIterable<Uint8Array>,
  stores: PartitionStores,
  clear = () => stores.deleteStores(partition),
): Promise<void> {
  const incoming = stores.incoming(partition)
  if (incoming === undefined)
    throw new Error('a partition in memory cannot be rebuilt from the store of another replica')
  const input = new ByteReader(checked(partition, chunks, stores))
  try {
    const isSqlite = !(await input.peek(MAGIC.length)).equals(MAGIC)
    if (isSqlite) await stores.fileSystem.write(incoming, input.take(Number.POSITIVE_INFINITY))
    else await unpack(input, incoming, stores.fileSystem)
    await (isSqlite ? stores.inspectSqlite(incoming, partition) : stores.inspect(incoming, partition))
    await clear()
    await stores.install(incoming, isSqlite ? stores.sqlitePath(partition) : stores.path(partition))
  } finally {
    stores.received.delete(partition)
    await input.close()
    await stores.deleteStore(incoming)
  }
}

async function unpack(input: ByteReader, folder: string, fileSystem: FileSystem): Promise<void> {
  const folders = new Set([folder])
  await Array.fromAsync(input.take(MAGIC.length))
  while ((await input.peek(1)).length > 0) {
    const { name, bytes } = headOf(Buffer.concat(await Array.fromAsync(input.take(HEAD_BYTES))))
    const path = join(folder, name)
    folders.add(dirname(path))
    await fileSystem.makeFolder(dirname(path))
    await fileSystem.write(path, input.take(bytes))
  }
  for (const path of folders) await fileSystem.syncFolder(path)
}

function headOf(line: Buffer): FileHead {
  const [, name = '', bytes] = /^\{"name":"([^"]*)","bytes":(\d+)\} *\n$/.exec(line.toString('latin1')) ?? []
  if (!NAME.test(name)) throw damaged()
  return { name, bytes: Number(bytes) }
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
      this.#held = Buffer.concat([this.#held, value])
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
  partition: string,
  chunks: AsyncIterable<Uint8Array>,
  stores: PartitionStores,
): AsyncIterable<Uint8Array> {
  const hash = createHash('sha256')
  // The last bytes are held back, because they may be the checksum.
  let held = Buffer.alloc(0)
  for await (const chunk of chunks) {
    await stores.checkRoom()
    stores.received.set(partition, stores.sizes(partition).received + chunk.length)
    const all = Buffer.concat([held, chunk])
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

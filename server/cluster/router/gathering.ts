/**
 * Gathers the reads and writes of a batch, and sends those for one partition in one call. Each keeps a promise of its own,
 * so its capacity, its errors and its retries are handled like those of a single request.
 */
import type { WriteCommand, WriteOutcome } from '../../engine/partition/command.ts'
import type { Image } from '../../engine/store/rows.ts'
import type { PartitionLeader, PartitionReader } from '../state/leaders.ts'

type Waiting<Q, R> = { request: Q; resolve(result: R | Promise<R>): void; reject(error: unknown): void }
type Read = Waiting<Buffer, Image | undefined>
type Write = Waiting<WriteCommand, WriteOutcome>

export class Gathering {
  readonly #reads = new Map<PartitionReader, Read[]>()
  readonly #writes = new Map<PartitionLeader, Write[]>()

  get(reader: PartitionReader, key: Buffer): Promise<Image | undefined> {
    return join(this.#reads, reader, key)
  }

  write(leader: PartitionLeader, command: WriteCommand): Promise<WriteOutcome> {
    return join(this.#writes, leader, command)
  }

  send(): void {
    for (const [reader, reads] of this.#reads) sendReads(reader, reads).catch(error => rejectAll(reads, error))
    for (const [leader, writes] of this.#writes) sendWrites(leader, writes).catch(error => rejectAll(writes, error))
  }
}

function join<K, Q, R>(groups: Map<K, Waiting<Q, R>[]>, key: K, request: Q): Promise<R> {
  return new Promise((resolve, reject) => {
    const waiting = { request, resolve, reject }
    if (!groups.get(key)?.push(waiting)) groups.set(key, [waiting])
  })
}

async function sendReads(reader: PartitionReader, reads: Read[]): Promise<void> {
  const images = await reader.getMany(reads.map(({ request }) => request))
  for (const [i, { request, resolve }] of reads.entries()) {
    const image = images[i]
    resolve(image === 'skipped' ? reader.get(request) : image)
  }
}

async function sendWrites(leader: PartitionLeader, writes: Write[]): Promise<void> {
  const results = await leader.writeMany(writes.map(({ request }) => request))
  for (const [i, { resolve, reject }] of writes.entries()) {
    const result = results[i]!
    if (result.status === 'fulfilled') resolve(result.value)
    else reject(result.reason)
  }
}

function rejectAll(group: { reject(error: unknown): void }[], error: unknown): void {
  for (const { reject } of group) reject(error)
}

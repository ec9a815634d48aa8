/** Stores objects in Azure Blob Storage or Google Cloud Storage. */
import { createHash, hash } from 'node:crypto'
import {
  BucketDenied,
  BucketMissing,
  type Buckets,
  NameRefused,
  type ObjectEntry,
  ObjectMissing,
  type ObjectStore,
} from '../objects.ts'
import { type CloudConnection, SILENCE_MS } from './connection.ts'
import { type Address, type Download, type Resumption, ServiceError } from './service.ts'

const PAGE_ENTRIES = 1000
/** An upload that is slower than 100 kB per second counts as stalled. */
const LEAST_BYTES_PER_MS = 100

export class CloudObjectStore implements ObjectStore {
  readonly #connection: CloudConnection
  readonly #bucket: string
  readonly #prefix: string

  /** `prefix` is empty or ends with a slash. */
  constructor(connection: CloudConnection, bucket: string, prefix: string) {
    this.#connection = connection
    this.#bucket = bucket
    this.#prefix = prefix
  }

  async put(name: string, bytes: Uint8Array, _kms?: unknown, repeated?: () => void): Promise<void> {
    const [address, md5] = [this.#at(name), hash('md5', bytes, 'buffer')]
    const send = (signal: AbortSignal) => this.#connection.service.put(address, bytes, md5, signal)
    await this.#connection.call(send, SILENCE_MS + bytes.length / LEAST_BYTES_PER_MS, repeated).catch(this.#fail)
  }

  async *get(name: string): AsyncGenerator<Uint8Array> {
    const address = this.#at(name)
    const md5 = createHash('md5')
    let whole: Download | undefined
    let read = 0
    // A slow reader can outlast the connection. Each download yields at least one piece, and the next one continues it.
    for (let isComplete = false; !isComplete; ) {
      const resumption = whole && { from: read, version: whole.version }
      const { download, first, next, end } = await this.#download(address, resumption).catch(error => {
        if (failureIn(error) !== 'no-object') return this.#fail(error)
        throw whole
          ? new Error(`${name} was deleted during its download`)
          : new ObjectMissing(`there is no object ${name}`)
      })
      whole ??= download
      try {
        // A failure of the body is reported by the next download, if it lasts.
        for (let piece: typeof first | undefined = first; piece; piece = await next().catch(() => undefined)) {
          isComplete = piece.done === true
          if (piece.done) break
          read += piece.value.length
          md5.update(piece.value)
          yield piece.value
        }
      } finally {
        end(isComplete)
      }
      isComplete ||= read === whole.size
    }
    if ((whole!.size ?? read) !== read || (whole!.md5 !== undefined && whole!.md5 !== md5.digest('base64')))
      throw new Error(`the download of ${name} does not match the size or the checksum that the store has`)
  }

  /** Resolves when the first piece of the body has arrived. */
  #download(address: Address, resumption: Resumption | undefined) {
    const connection = this.#connection
    return connection.repeat(async () => {
      const { signal, within, end } = connection.begin()
      try {
        const download = await within(SILENCE_MS, connection.service.get(address, resumption, signal))
        const pieces = download.body[Symbol.asyncIterator]()
        const next = () => within(SILENCE_MS, pieces.next())
        const first = await next()
        if (resumption && (!download.isPartial || download.version !== resumption.version))
          throw new ServiceError('changed', `the store did not continue the interrupted download of ${address.name}`)
        return { download, first, next, end }
      } catch (error) {
        end(false)
        throw error
      }
    })
  }

  async *list(prefix: string): AsyncGenerator<ObjectEntry> {
    const connection = this.#connection
    const request = { bucket: this.#bucket, prefix: this.#prefix + prefix, limit: PAGE_ENTRIES }
    let token: string | undefined
    // A page can be short or empty. Only the lack of a token ends the list.
    do {
      const page = await connection
        .call(signal => connection.service.list({ ...request, token }, signal))
        .catch(this.#fail)
      if (page.next !== undefined && page.next === token)
        throw new Error(`the listing of the bucket ${this.#bucket} is incomplete, and the store does not continue it`)
      token = page.next
      for (const entry of page.entries) yield { ...entry, name: entry.name.slice(this.#prefix.length) }
    } while (token !== undefined)
  }

  async delete(name: string): Promise<void> {
    const address = this.#at(name)
    await this.#connection
      .call(signal => this.#connection.service.delete(address, signal))
      .catch(error => failureIn(error) === 'no-object' || this.#fail(error))
  }

  /** Errors: NameRefused. */
  #at(name: string): Address {
    const address = { bucket: this.#bucket, name: this.#prefix + name }
    const rule = brokenCommonRule(address.name) ?? this.#connection.service.brokenRule(address.name)
    if (rule) throw new NameRefused(`${name} ${rule}`)
    return address
  }

  /** Converts refusals to the errors of the port. Jobs retry all other errors. */
  readonly #fail = (error: Error): never => {
    const failure = failureIn(error)
    if (failure === 'no-bucket') throw new BucketMissing(`the bucket ${this.#bucket} does not exist`)
    if (failure === 'refused')
      throw new BucketDenied(`access to the bucket ${this.#bucket} is denied: ${error.message}`)
    throw error
  }
}

export class CloudBuckets implements Buckets {
  readonly #connection: CloudConnection

  constructor(connection: CloudConnection) {
    this.#connection = connection
  }

  async open(bucket: string): Promise<ObjectStore | undefined> {
    const { service } = this.#connection
    if (!service.isBucketName(bucket)) return undefined
    try {
      await this.#connection.call(signal => service.list({ bucket, prefix: '', limit: 1 }, signal))
    } catch (error) {
      if (failureIn(error) === 'no-bucket') return undefined
      // An export needs no permission to list, so a refusal is left to the first real request.
      if (failureIn(error) !== 'refused') throw error
    }
    return new CloudObjectStore(this.#connection, bucket, '')
  }
}

function brokenCommonRule(name: string): string | undefined {
  // A URL with such a segment would lead to another object or bucket.
  if (/(^|\/)\.\.?(\/|$)/.test(name)) return 'must not contain the segments . or ..'
  return name.isWellFormed() ? undefined : 'must be valid Unicode'
}

function failureIn(error: unknown) {
  return error instanceof ServiceError ? error.failure : undefined
}

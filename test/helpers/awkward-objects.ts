/**
 * The object store of the tests. It is the real S3 adapter in front of a model of a server that is as awkward as real
 * ones: each listing has another order, pages are short or empty, objects arrive in uneven pieces, and deleting a missing
 * object gets 404. It uses neither sockets nor timers, so a seed fixes its behaviour.
 */
import { hash } from 'node:crypto'
import { MemoryObjectStore } from '../../server/ports/objects/memory.ts'
import {
  type BucketKey,
  type Buckets,
  getIfPresent,
  listSorted,
  type ObjectEntry,
  type ObjectStore,
} from '../../server/ports/objects/objects.ts'
import { type S3Connection, S3ObjectStore } from '../../server/ports/objects/s3/s3.ts'

type Method = 'put' | 'get' | 'list' | 'delete'
type Input = { Key: string; Body: Uint8Array; Prefix: string; ContinuationToken?: string; Range?: string }

const commandOf = (method: Method) =>
  class {
    readonly method = method
    readonly input: Input

    constructor(input: Input) {
      this.input = input
    }
  }

const sdk = {
  PutObjectCommand: commandOf('put'),
  GetObjectCommand: commandOf('get'),
  ListObjectsV2Command: commandOf('list'),
  DeleteObjectCommand: commandOf('delete'),
}

export class AwkwardStore implements ObjectStore {
  /** The requests that this selects get 403. A test chooses them, because a refusal ends a job that has just begun. */
  refuses = (_method: Method, _name: string) => false
  readonly #content: ObjectStore
  readonly #adapter: ObjectStore
  readonly #seed: number | string
  /** The remaining entries by continuation token. */
  readonly #listings = new Map<string, ObjectEntry[]>()
  #draws = 0

  constructor(seed: number | string = 1, content: ObjectStore = new MemoryObjectStore()) {
    this.#seed = seed
    this.#content = content
    const client = { send: ({ method, input }: { method: Method; input: Input }) => this.#answer(method, input) }
    this.#adapter = new S3ObjectStore({ load: async () => ({ sdk, client }) } as unknown as S3Connection, 'awkward', '')
  }

  put(name: string, bytes: Uint8Array, kms?: BucketKey): Promise<void> {
    return this.#adapter.put(name, bytes, kms)
  }

  get(name: string): AsyncIterable<Uint8Array> {
    return this.#adapter.get(name)
  }

  list(prefix: string, withRefused = false): AsyncIterable<ObjectEntry> {
    return withRefused ? this.#listWithRefused(prefix) : this.#adapter.list(prefix)
  }

  /** S3 has no links, so those of a folder bypass the adapter. Nothing is listed behind one. */
  async *#listWithRefused(prefix: string): AsyncGenerator<ObjectEntry> {
    const refused = await listSorted(this.#content, prefix, ({ refusal }) => !!refusal, true)
    yield* refused
    if (!refused.some(({ name }) => prefix.startsWith(`${name}/`))) yield* this.#adapter.list(prefix)
  }

  delete(name: string): Promise<void> {
    return this.#adapter.delete(name)
  }

  async #answer(method: Method, input: Input): Promise<unknown> {
    const { Key, Prefix, Body, Range } = input
    if (this.refuses(method, Key ?? Prefix)) throw failure(403, 'AccessDenied')
    if (Range) throw failure(501, 'NotImplemented')
    if (method === 'put') return this.#content.put(Key, Body).then(() => ({ $metadata: { attempts: 1 } }))
    if (method === 'get') return { Body: this.#piecesOf(Key) }
    if (method === 'list') return this.#page(input)
    if (!(await getIfPresent(this.#content, Key))) throw failure(404, 'NoSuchKey')
    return this.#content.delete(Key)
  }

  async *#piecesOf(name: string): AsyncGenerator<Uint8Array> {
    for await (const piece of this.#content.get(name)) {
      const cut = this.#below(this.#below(2) ? 4 : piece.length + 1)
      yield* [piece.subarray(0, cut), piece.subarray(cut)]
    }
  }

  async #page({ Prefix, ContinuationToken = '' }: Input): Promise<object> {
    const left = this.#listings.get(ContinuationToken) ?? (await listSorted(this.#content, Prefix))
    this.#listings.delete(ContinuationToken)
    const IsTruncated = left.length > 0
    const Contents = Array.from({ length: Math.min(left.length, this.#below(4)) }, () => {
      const { name, size, etag } = left.splice(this.#below(left.length), 1)[0]!
      return { Key: name, Size: size, ETag: `"${etag}"` }
    })
    const NextContinuationToken = IsTruncated ? String(this.#draws) : undefined
    if (NextContinuationToken) this.#listings.set(NextContinuationToken, left)
    return { IsTruncated, NextContinuationToken, ...(Contents.length > 0 && { Contents }) }
  }

  #below(bound: number): number {
    return hash('sha256', `${this.#seed} ${this.#draws++}`, 'buffer').readUInt32BE() % bound
  }
}

/** Every bucket exists. */
export class AwkwardBuckets implements Buckets {
  readonly #buckets = new Map<string, AwkwardStore>()

  async open(bucket: string): Promise<AwkwardStore> {
    if (!this.#buckets.has(bucket)) this.#buckets.set(bucket, new AwkwardStore(bucket))
    return this.#buckets.get(bucket)!
  }
}

/** Returns a server's option `aroundObjects`. A test that has its own S3 server keeps the behaviour of that. */
export function awkwardObjects(seed: number | string = 1): (store: ObjectStore) => ObjectStore {
  let opened = 0
  return store => (store instanceof S3ObjectStore ? store : new AwkwardStore(`${seed} ${opened++}`, store))
}

function failure(httpStatusCode: number, name: string): Error {
  return Object.assign(new Error(name), { name, $metadata: { httpStatusCode } })
}

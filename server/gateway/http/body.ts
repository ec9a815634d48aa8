/** Reads and decompresses request bodies within the size limit and the memory budget. */
import type { Readable } from 'node:stream'
import { promisify } from 'node:util'
import { gunzip, gunzipSync, inflate, inflateRaw, inflateRawSync, inflateSync } from 'node:zlib'
import { Periodic } from '../../base/async/periodic.ts'
import { systemClock } from '../../base/clock.ts'
import { type DynamoError, service } from '../../data/model/errors.ts'
import { overloaded } from '../../data/model/throttling.ts'
import { MAX_BODY_BYTES, SMALL_BODY_BYTES } from './limits.ts'
import type { Allocation } from './memory-budget.ts'
import { ConnectionLost, type HttpRequest } from './message.ts'

/** A signature covers the `raw` bytes. `content` is the same buffer unless the body was compressed. */
export type Body = { raw: Buffer; content: Buffer }

/** A refused body is still read up to this size, because a client that is busy sending would not see the response. */
const MAX_DISCARDED_BYTES = 4 * MAX_BODY_BYTES

/** Chunks are merged in groups of this many, because a tiny chunk costs far more memory than its bytes. */
const MERGED_CHUNKS = 512

/** Every chunk of output costs a turn of the event loop, so the chunks are large. */
const ZLIB_LIMITS = { maxOutputLength: MAX_BODY_BYTES, chunkSize: 128 * 1024 }

export function hasBody({ headers }: HttpRequest): boolean {
  const length = headers['content-length']
  return length === undefined ? headers['transfer-encoding'] !== undefined : length !== '0'
}

/**
 * Returns the whole body. The caller releases `memory` when it has finished with the request.
 * Errors: ConnectionLost, RequestEntityTooLargeException, ThrottlingException, SerializationException.
 */
export async function readBody(request: HttpRequest, memory: Allocation): Promise<Body> {
  const raw = await receiveBody(request, memory)
  const encoding = request.headers['content-encoding']?.toLowerCase() || 'identity'
  if (encoding !== 'identity' && raw.length > 0) return { raw, content: await decompress(raw, encoding, memory) }
  if (raw.length > SMALL_BODY_BYTES) await memory.moveTo(memory.budget.processing, raw.length)
  return { raw, content: raw }
}

/** Returns the body as sent. Errors: ConnectionLost, RequestEntityTooLargeException, ThrottlingException. */
export async function receiveBody({ body, headers }: HttpRequest, memory: Allocation): Promise<Buffer> {
  if (Buffer.isBuffer(body)) return body
  if (body.destroyed) throw new ConnectionLost()
  const expected = Number(headers['content-length'] ?? MAX_BODY_BYTES)
  if (expected > MAX_DISCARDED_BYTES) throw tooLarge()
  return new BodyReceiver(body, expected, memory).receive()
}

/** Returns whether the connection has to end after this error, because the rest of the body may still be unread. */
export function endsConnection({ body }: HttpRequest, error: DynamoError): boolean {
  return error.status === 413 || !(Buffer.isBuffer(body) || body.readableEnded)
}

class BodyReceiver {
  readonly #stream: Readable
  readonly #expected: number
  readonly #memory: Allocation
  #chunks: Buffer[] = []
  #merged = 0
  #length = 0
  /** Once this is set, the rest of the body is discarded. */
  #refusal: Error | undefined
  #reserving: Promise<void> | undefined
  #progressCheck: Periodic | undefined
  /** This is cleared at the end, because node:http keeps the stream, and so this object, until the next request. */
  #result: PromiseWithResolvers<Buffer> | undefined

  constructor(stream: Readable, expected: number, memory: Allocation) {
    this.#stream = stream
    this.#expected = expected
    this.#memory = memory
  }

  async receive(): Promise<Buffer> {
    this.#result = Promise.withResolvers()
    if (this.#expected > MAX_BODY_BYTES) this.#discard(tooLarge())
    this.#stream.on('data', (chunk: Buffer) => this.#add(chunk))
    this.#stream.on('end', () => this.#finish(this.#refusal))
    this.#stream.on('close', () => this.#result && this.#finish(new ConnectionLost()))
    const body = await this.#result.promise
    // The chunk that needed a reservation may have been the last one.
    await this.#reserving
    if (this.#refusal) throw this.#refusal
    return body
  }

  #add(chunk: Buffer): void {
    if (!this.#result) return
    this.#length += chunk.length
    if (this.#length > MAX_BODY_BYTES && !this.#refusal) this.#discard(tooLarge())
    if (this.#length > MAX_DISCARDED_BYTES) this.#finish(tooLarge())
    if (this.#refusal) this.#skipTurn()
    else this.#keep(chunk)
  }

  /** Node reads up to 2 MiB per socket and turn. Hundreds of discarded bodies would make a turn last a second. */
  #skipTurn(): void {
    this.#stream.pause()
    setImmediate(() => this.#stream.resume())
  }

  #keep(chunk: Buffer): void {
    if (this.#chunks.push(chunk) - this.#merged === MERGED_CHUNKS)
      this.#chunks.push(Buffer.concat(this.#chunks.splice(this.#merged++)))
    const isWithinBudget = this.#length <= SMALL_BODY_BYTES || this.#memory.tryGrow(this.#length)
    if (!isWithinBudget) this.#reserving = this.#reserve()
  }

  async #reserve(): Promise<void> {
    this.#stream.pause()
    try {
      await this.#memory.moveTo(this.#memory.budget.reserved, this.#expected)
      if (this.#result) this.#requireProgress()
    } catch (error) {
      this.#discard(error as Error)
    }
    this.#stream.resume()
  }

  /** Throttles a sender that holds a reservation without using it while others wait. */
  #requireProgress(): void {
    const { limits, reserved } = this.#memory.budget
    let before = this.#length
    const check = () => {
      if (reserved.hasWaiters && this.#length - before < limits.minProgressBytes)
        this.#finish(overloaded('request-memory'))
      before = this.#length
    }
    // Sockets are read before the check, so that a pause of this process is not blamed on the sender.
    this.#progressCheck = new Periodic(systemClock, limits.progressMs, () => systemClock.soon(check))
    this.#progressCheck.start()
  }

  #discard(refusal: Error): void {
    this.#refusal = refusal
    this.#chunks = []
    this.#progressCheck?.stop()
    this.#memory.release()
  }

  #finish(error: Error | undefined): void {
    if (error) this.#result?.reject(error)
    else this.#result?.resolve(this.#chunks.length === 1 ? this.#chunks[0]! : Buffer.concat(this.#chunks))
    this.#result = undefined
    this.#chunks = []
    this.#progressCheck?.stop()
  }
}

/** DynamoDB answers a body that it cannot decompress with 500. A 400 spares the client retries that cannot succeed. */
async function decompress(raw: Buffer, encoding: string, memory: Allocation): Promise<Buffer> {
  const [decodeSmall, decodeLarge] = decodersOf(raw, encoding)
  try {
    if (raw.length <= SMALL_BODY_BYTES) return decodeSmall(raw, { maxOutputLength: SMALL_BODY_BYTES })
  } catch (error) {
    if (!exceedsLimit(error)) throw service('SerializationException')
  }
  await memory.moveTo(memory.budget.processing, MAX_BODY_BYTES)
  try {
    const content = await promisify(decodeLarge)(raw, ZLIB_LIMITS)
    memory.shrink(raw.length + content.length)
    return content
  } catch (error) {
    throw exceedsLimit(error) ? tooLarge() : service('SerializationException')
  }
}

function decodersOf(raw: Buffer, encoding: string): [typeof gunzipSync, typeof gunzip] {
  if (encoding === 'gzip') return [gunzipSync, gunzip]
  if (encoding === 'deflate') return hasZlibHeader(raw) ? [inflateSync, inflate] : [inflateRawSync, inflateRaw]
  throw service('SerializationException', 'Unsupported Content-Encoding: use gzip, deflate or identity')
}

/** `deflate` means the zlib format, but some clients send the bare stream. */
function hasZlibHeader(body: Buffer): boolean {
  return body.length >= 2 && (body[0]! & 0x0f) === 8 && body.readUInt16BE(0) % 31 === 0
}

function exceedsLimit(error: unknown): boolean {
  return (error as NodeJS.ErrnoException).code === 'ERR_BUFFER_TOO_LARGE'
}

function tooLarge(): DynamoError {
  return service('RequestEntityTooLargeException', `Request size exceeds ${MAX_BODY_BYTES} bytes`, 413)
}

/**
 * Calls between the main process and a child over the IPC channel of Node.js. The channel is an unnamed socket pair, so
 * no other process can connect to it. Messages arrive in the order in which they were sent.
 */
import type { ChildProcess } from 'node:child_process'
import type { Socket } from 'node:net'
import { DynamoError } from '../../data/model/errors.ts'
import { MetadataFull, MetadataLost, MetadataUnavailable } from '../../ports/metadata/metadata.ts'
import { ObjectMissing } from '../../ports/objects/objects.ts'

type Functions = Record<string, (...args: never[]) => unknown>
type Endpoint = Pick<ChildProcess, 'send' | 'on'>
type SentError = { kind: number; fields: object }
type Request = { id: number; name: string; args: unknown[] }
type Response = { id: number; result?: unknown; error?: SentError }

/** These errors keep their class, because callers handle them. */
const ERROR_CLASSES = [DynamoError, MetadataFull, MetadataLost, MetadataUnavailable, ObjectMissing]
const NO_RESPONSE = 0

/** `Remote` lists the functions of the other process, and `Local` those that this process offers. */
export class Channel<Remote extends Functions, Local extends Functions> {
  readonly #endpoint: Endpoint
  readonly #onBroken: () => void
  readonly #handlers: Functions = {}
  readonly #pending = new Map<number, PromiseWithResolvers<unknown>>()
  #lastId = NO_RESPONSE

  /** `onBroken` runs when a call cannot be sent, before that call fails. */
  constructor(endpoint: Endpoint, onBroken = () => {}) {
    this.#onBroken = onBroken
    this.#endpoint = endpoint
    endpoint.on('message', (message: Request | Response, socket?: Socket) => {
      if ('name' in message) void this.#answer(message, socket)
      else this.#settle(message)
    })
  }

  offer(handlers: Partial<Local>): void {
    Object.assign(this.#handlers, handlers)
  }

  call<N extends keyof Remote & string>(
    name: N,
    ...args: Parameters<Remote[N]>
  ): Promise<Awaited<ReturnType<Remote[N]>>> {
    return this.#call(name, args) as Promise<Awaited<ReturnType<Remote[N]>>>
  }

  /** Calls a function with a duplicate of the socket. The caller closes its own afterwards. */
  callWithSocket(name: keyof Remote & string, socket: Socket): Promise<unknown> {
    // Node.js would otherwise make the listening server track the socket in the other process.
    return this.#call(name, [], Object.assign(socket, { server: undefined }))
  }

  /** Calls a function without waiting for its result. */
  notify<N extends keyof Remote & string>(name: N, ...args: Parameters<Remote[N]>): void {
    this.#endpoint.send({ id: NO_RESPONSE, name, args }, () => {})
  }

  /** Fails the pending calls after the other process has ended. */
  close(): void {
    for (const id of this.#pending.keys()) this.#settle({ id, error: encodeError(new Error('the process has ended')) })
  }

  #call(name: string, args: unknown[], socket?: Socket): Promise<unknown> {
    const id = ++this.#lastId
    const pending = Promise.withResolvers()
    this.#pending.set(id, pending)
    this.#endpoint.send({ id, name, args }, socket, { keepOpen: true }, error => {
      if (!error) return
      this.#onBroken()
      this.#settle({ id, error: encodeError(error) })
    })
    return pending.promise
  }

  async #answer({ id, name, args }: Request, socket: Socket | undefined): Promise<void> {
    try {
      const result = await this.#handlers[name]!(...((socket ? [socket] : args) as never[]))
      if (id !== NO_RESPONSE) this.#endpoint.send({ id, result }, () => {})
    } catch (error) {
      if (id === NO_RESPONSE) throw error
      this.#endpoint.send({ id, error: encodeError(error as Error) }, () => {})
    }
  }

  #settle({ id, result, error }: Response): void {
    const pending = this.#pending.get(id)
    this.#pending.delete(id)
    if (error) pending?.reject(decodeError(error))
    else pending?.resolve(result)
  }
}

function encodeError(error: Error): SentError {
  const { name, message, stack, code, type, status, members } = error as DynamoError
  const kind = ERROR_CLASSES.findIndex(errorClass => error instanceof errorClass)
  return { kind, fields: { name, message, stack, code, type, status, members } }
}

function decodeError({ kind, fields }: SentError): Error {
  return Object.assign(Reflect.construct(Error, [], ERROR_CLASSES[kind] ?? Error), fields)
}

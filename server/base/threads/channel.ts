/** Calls functions of another thread or process. Messages arrive in the order in which they were sent. */
import type { Socket } from 'node:net'
import { TransientMap } from '../collections/transient-map.ts'

export type Functions = Record<string, (...args: never[]) => unknown>
export type Request = { id: number; name: string; args: unknown[] }
type SentError = { kind?: number; fields: { message: string; [name: string]: unknown } }
type Response = { id: number; result?: unknown; error?: SentError }

/** A `ChildProcess` is an endpoint. Only a process can receive a socket. */
type Endpoint = {
  send(message: Request | Response, socket?: Socket, options?: object, sent?: (error: Error | null) => void): unknown
  on(event: 'message', listener: (message: Request | Response, socket?: Socket) => void): unknown
}

export type ChannelOptions = {
  /** These errors keep their class, because callers handle them. Both ends must list the same. */
  errorClasses?: (abstract new (
    ...args: never[]
  ) => Error)[]
  /** This runs when a call cannot be sent, before that call fails. */
  onBroken?(): void
}

const NO_RESPONSE = 0

/** `Remote` lists the functions of the other end, and `Local` those that this end offers. */
export class Channel<Remote extends Functions, Local extends Functions> {
  readonly #endpoint: Endpoint
  readonly #options: ChannelOptions
  readonly #handlers: Functions = {}
  readonly #pending = new TransientMap<number, PromiseWithResolvers<unknown>>()
  #lastId = NO_RESPONSE

  constructor(endpoint: Endpoint, options: ChannelOptions = {}) {
    this.#options = options
    this.#endpoint = endpoint
    endpoint.on('message', (message, socket) => {
      if ('name' in message) void this.#answer(message, socket)
      else this.#settle(message)
    })
  }

  /** The number of calls that have not returned yet. */
  get backlog(): number {
    return this.#pending.size
  }

  /** Resolves when the calls made so far have returned. */
  settled(): Promise<unknown> {
    return Promise.allSettled([...this.#pending.values()].map(({ promise }) => promise))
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
    this.#endpoint.send({ id: NO_RESPONSE, name, args }, undefined, undefined, () => {})
  }

  /** Fails the pending calls after the other end has ended. */
  close(error: Error): void {
    for (const { reject } of this.#pending.values()) reject(error)
    this.#pending.clear()
  }

  #call(name: string, args: unknown[], socket?: Socket): Promise<unknown> {
    const id = ++this.#lastId
    this.#endpoint.send({ id, name, args }, socket, { keepOpen: true }, error => {
      if (!error) return
      this.#options.onBroken?.()
      this.#settle({ id, error: this.#encode(error) })
    })
    const pending = Promise.withResolvers()
    this.#pending.set(id, pending)
    return pending.promise
  }

  async #answer({ id, name, args }: Request, socket: Socket | undefined): Promise<void> {
    try {
      const result = await this.#handlers[name]!(...((socket ? [socket] : args) as never[]))
      if (id !== NO_RESPONSE) this.#endpoint.send({ id, result }, undefined, undefined, () => {})
    } catch (error) {
      if (id === NO_RESPONSE) throw error
      this.#endpoint.send({ id, error: this.#encode(error as Error) }, undefined, undefined, () => {})
    }
  }

  #settle({ id, result, error }: Response): void {
    const pending = this.#pending.get(id)
    this.#pending.delete(id)
    if (error) pending?.reject(this.#decode(error))
    else pending?.resolve(result)
  }

  #decode({ kind = -1, fields }: SentError): Error {
    const errorClass = this.#options.errorClasses?.[kind] ?? Error
    return Object.assign(Reflect.construct(Error, [fields.message], errorClass), fields)
  }

  #encode(error: Error & Partial<Record<'code' | 'type' | 'status' | 'members', unknown>>): SentError {
    const { name, message, stack, code, type, status, members } = error
    const kind = this.#options.errorClasses?.findIndex(errorClass => error instanceof errorClass)
    return { kind, fields: { name, message, stack, code, type, status, members } }
  }
}

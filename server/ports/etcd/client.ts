/** An etcd client in which every call has a deadline and a failed call switches to the next member. */

import { noop } from 'cockatiel'
import {
  Etcd3,
  EtcdLeaseInvalidError,
  GRPCFailedPreconditionError,
  GRPCInvalidArgumentError,
  GRPCOutOfRangeError,
} from 'etcd3'
import { Periodic } from '../../base/async/periodic.ts'
import { recent } from '../../base/async/recent.ts'
import { retry } from '../../base/async/retry.ts'
import { keepAliveClock, systemClock } from '../../base/clock.ts'
import { type Distance, networkTimeouts } from '../../base/network/network-timeouts.ts'
import { QUORUM_CACHE_MS, type Quorum } from '../../base/network/quorum.ts'
import { MemberReader } from './members.ts'
import { nearerMember } from './nearest-member.ts'
import { RevisionProbe } from './revision-probe.ts'
import { type EtcdSpace, FREE_ETCD_SPACE, SpaceReader } from './space.ts'

export type EtcdOptions = Distance & {
  /** Client URLs such as `https://etcd-0:2379`. Either all use TLS or none. */
  endpoints: string[]
  /** The CA and the optional client certificate, in PEM. The fields are replaced when certificates are renewed. */
  tls?: { ca: Buffer; certificate?: Buffer; key?: Buffer }
  /** This is called whenever etcd refuses a write because it is full. */
  onFull?: () => void
}

/** No member completed the request. Unless `unsent` is true, it may still take effect. */
export class EtcdUnavailable extends Error {
  override name = 'EtcdUnavailable'
  readonly unsent: boolean

  constructor(message: string, unsent: boolean) {
    super(message)
    this.unsent = unsent
  }
}

/** etcd has reached its quota. The write that raises the alarm may still have taken effect. */
export class EtcdFull extends EtcdUnavailable {
  override name = 'EtcdFull'

  constructor() {
    super(`etcd is full (alarm NOSPACE) and refuses writes; ${FREE_ETCD_SPACE}`, false)
  }
}

const RETRY_LIMIT_MS = 8000
const RETRY_MS = 50
/** The interval between searches for a nearer member, if the members are in different sites. */
const APPROACH_MS = 2000

const CHANNEL = {
  // gRPC would follow `https_proxy`, which some platforms set in every pod.
  'grpc.enable_http_proxy': 0,
  // etcd closes connections that send keepalive pings more often than every 5 s.
  'grpc.keepalive_time_ms': 6000,
  'grpc.keepalive_timeout_ms': 2000,
  'grpc.initial_reconnect_backoff_ms': 100,
  'grpc.max_reconnect_backoff_ms': 1000,
  'grpc.max_receive_message_length': -1,
  'grpc.max_send_message_length': -1,
}

export class EtcdClient {
  readonly timeouts: ReturnType<typeof networkTimeouts>
  readonly revisions = new RevisionProbe(async key => {
    const { header } = await this.once(member => member.kv.range({ key: Buffer.from(key), count_only: true }))
    return Number(header.revision)
  })
  /** Reports which members are up. It never rejects. */
  readonly quorum: () => Promise<Quorum>
  readonly #options: EtcdOptions
  readonly #moveListeners = new Set<() => void>()
  readonly #space: SpaceReader
  readonly #approaching = new Periodic(systemClock, APPROACH_MS, () => this.#approach())
  #members: Etcd3[]
  /** The certificate that the member clients were created with. */
  #certificate: Buffer | undefined
  #memberIndex: number
  /** Requests are numbered as they are sent. `#answered` is the highest number that the current member has answered. */
  #sent = 0
  #answered = 0
  #closed = false

  constructor(options: EtcdOptions) {
    this.#options = options
    this.timeouts = networkTimeouts(options)
    this.#space = new SpaceReader(options.endpoints, options.tls)
    this.#members = membersOf(options)
    const reader = new MemberReader(options.endpoints)
    this.quorum = recent(systemClock, QUORUM_CACHE_MS, () => reader.read(this.#members))
    this.#certificate = options.tls?.certificate
    // A random start spreads clients over the members.
    this.#memberIndex = Math.floor(Math.random() * options.endpoints.length)
    if (options.roundTripMs && options.endpoints.length > 1) this.#approaching.start()
  }

  /** The member to talk to for now. */
  get member(): Etcd3 {
    return this.#members[this.#memberIndex]!
  }

  get members(): readonly Etcd3[] {
    return this.#members
  }

  /**
   * Sends a request once. `provesHealth` is false for one that a member answers even if its disk stalls.
   * Errors: EtcdUnavailable, EtcdFull, and etcd's own refusals.
   */
  async once<T>(request: (member: Etcd3) => Promise<T>, { provesHealth = true } = {}): Promise<T> {
    const { member } = this
    if (this.#closed) throw new EtcdUnavailable('the client of etcd is closed', true)
    const number = ++this.#sent
    try {
      const answer = await request(member)
      if (provesHealth && member === this.member) this.#answered = Math.max(this.#answered, number)
      return answer
    } catch (error) {
      if ((error as Error).message.includes('database space exceeded')) {
        this.#options.onFull?.()
        throw new EtcdFull()
      }
      if (isRefusal(error)) throw error
      // A switch makes all watches list their keys again, which would overload a process that was only too busy itself.
      if (this.#answered < number) this.moveFrom(member)
      const { message } = error as Error
      throw new EtcdUnavailable(
        `etcd does not answer: ${message}`,
        /No connection established|ECONNREFUSED/.test(message),
      )
    }
  }

  /** Retries an idempotent request on one member after another. Errors: those of `once`. */
  repeat<T>(request: (member: Etcd3) => Promise<T>, limitMs = RETRY_LIMIT_MS): Promise<T> {
    const retryIf = (error: Error) => isTransient(error) && !this.#closed
    return retry(keepAliveClock, { pauseMs: RETRY_MS, limitMs, retryIf }, () => this.once(request))
  }

  /** Switches away from a failing member, and notifies open streams. */
  moveFrom(member: Etcd3): void {
    if (member !== this.member || this.#closed) return
    this.#moveTo((this.#memberIndex + 1) % this.#members.length)
  }

  async #approach(): Promise<void> {
    const { member } = this
    const nearer = await nearerMember(this.#members, member)
    if (nearer && member === this.member && !this.#closed) this.#moveTo(this.#members.indexOf(nearer))
  }

  #moveTo(index: number): void {
    this.#memberIndex = index
    this.#renew()
    for (const listener of [...this.#moveListeners]) listener()
  }

  /** Recreates the clients after a certificate renewal, so that new connections use the new certificate. */
  #renew(): void {
    const { tls } = this.#options
    if (this.#certificate === tls?.certificate) return
    for (const member of this.#members) member.close()
    this.#members = membersOf(this.#options)
    this.#certificate = tls?.certificate
  }

  /** Calls `listener` whenever `member` changes. Returns a function that unsubscribes. */
  onMove(listener: () => void): () => void {
    this.#moveListeners.add(listener)
    return () => this.#moveListeners.delete(listener)
  }

  /** Reports how full etcd is, or undefined if no member answers. */
  space(): Promise<EtcdSpace | undefined> {
    return this.#space.read(this.#members)
  }

  close(): void {
    this.#closed = true
    this.#approaching.stop()
    this.#moveListeners.clear()
    for (const member of this.#members) member.close()
  }
}

/** Reports whether a retry may succeed without an administrator's action. */
export function isTransient(error: unknown): boolean {
  return error instanceof EtcdUnavailable && !(error instanceof EtcdFull)
}

function membersOf({ endpoints, tls, roundTripMs }: EtcdOptions): Etcd3[] {
  const { etcdCallMs } = networkTimeouts({ roundTripMs })
  const credentials = tls && { rootCertificate: tls.ca, certChain: tls.certificate, privateKey: tls.key }
  return endpoints.map(
    hosts =>
      new Etcd3({
        hosts,
        credentials,
        grpcOptions: CHANNEL,
        // The library's retries would also repeat requests that are not idempotent.
        faultHandling: { host: () => noop, global: noop },
        defaultCallOptions: ({ isStream }) => (isStream ? {} : { deadline: Date.now() + etcdCallMs }),
      }),
  )
}

/** Recognizes refusals that every member would give and that changed nothing. */
function isRefusal(error: unknown): boolean {
  return [EtcdLeaseInvalidError, GRPCInvalidArgumentError, GRPCFailedPreconditionError, GRPCOutOfRangeError].some(
    kind => error instanceof kind,
  )
}

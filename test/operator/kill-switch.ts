/** Counts an operator's side effects, so that a test can kill it before or after any of them. */
import { type Api, ApiError } from '../../operator/dataplane/api.ts'
import type { Connection } from '../../operator/kube/connection.ts'
import { KubeError } from '../../operator/kube/errors.ts'
import { type Metadata, MetadataUnavailable } from '../../server/ports/metadata/metadata.ts'

const READS = /^(Describe|List|Get)/

export class KillSwitch {
  /** Writes so far: to the API server, to the DynamoDB API, to the metadata. */
  effects = 0
  /** Requests to the API server so far, by method. */
  readonly requests = new Map<string, number>()
  /** Requests to Tavola so far, including those for the cluster state. */
  calls = 0
  isDead = false
  readonly #last: number
  readonly #isAfter: boolean

  /** Kills the operator just before effect number `last`, or after it but before the response. */
  constructor(last = Number.POSITIVE_INFINITY, isAfter = false) {
    this.#last = last
    this.#isAfter = isAfter
  }

  kill(): void {
    this.isDead = true
  }

  connection(real: Connection): Connection {
    const dead = () => new KubeError(0, 'Dead', 'this operator is dead')
    return {
      server: real.server,
      send: request => {
        const method = request.getHttpMethod()
        this.requests.set(method, (this.requests.get(method) ?? 0) + 1)
        return this.#do(method !== 'GET' && !request.getUrl().includes('/leases'), () => real.send(request), dead)
      },
      watch: async (path, query, callback, done) =>
        real.watch(path, query, (...event) => this.isDead || callback(...event), done),
    }
  }

  api(real: Api): Api {
    const dead = () => new ApiError('NoAnswer', 'this operator is dead')
    return {
      call: (operation, input, account) => {
        this.calls += 1
        return this.#do(!READS.test(operation), () => real.call(operation, input, account), dead)
      },
      mapping: (method, id, input, account) => {
        this.calls += 1
        return this.#do(true, () => real.mapping(method, id, input, account), dead)
      },
      cluster: () => {
        this.calls += 1
        return this.#do(false, () => real.cluster(), dead)
      },
    }
  }

  metadata(real: Metadata): Metadata {
    const dead = () => new MetadataUnavailable('this operator is dead')
    return {
      get: key => this.#do(false, () => real.get(key), dead),
      list: prefix => this.#do(false, () => real.list(prefix), dead),
      commit: commit => this.#do(true, () => real.commit(commit), dead),
      watch: (prefix, listener) => real.watch(prefix, changes => this.isDead || listener(changes)),
      lease: () => real.lease(),
      close: () => real.close(),
    }
  }

  async #do<T>(isEffect: boolean, step: () => Promise<T>, dead: () => Error): Promise<T> {
    if (this.isDead) throw dead()
    const isLast = isEffect && ++this.effects === this.#last
    if (isLast && !this.#isAfter) {
      this.kill()
      throw dead()
    }
    const answer = await step()
    if (isLast) this.kill()
    if (this.isDead) throw dead()
    return answer
  }
}

/** Starts, replaces and stops the request processes of an API server, and distributes new connections among them. */
import type { Socket } from 'node:net'
import { Periodic } from '../../base/async/periodic.ts'
import { withTimeout } from '../../base/async/timeout.ts'
import { systemClock } from '../../base/clock.ts'
import type { Logger } from '../../base/logger.ts'
import type { Tls } from '../../cluster/rpc/tls.ts'
import type { HttpServer } from '../../gateway/http/server.ts'
import type { MergedMetrics } from '../../telemetry/merged-metrics.ts'
import { Child } from './child.ts'
import { idleCoresMeter, type Load, type ProcessCount } from './load.ts'
import { excessConnections, nextMainWeight, RESTART_MS, requestDemand, SAMPLE_MS, ScalingPolicy } from './scaling.ts'

/** Node.js passes one socket at a time. A process with this many waiting sockets gets no more. */
const MAX_HANDOVERS = 16

export type RequestPoolDeps = {
  /** The options of the API server, which each request process receives. */
  options: { logger: Logger; processes?: ProcessCount; tls?: Tls }
  /** The greatest number of processes, including the main process. */
  limit: number
  server: HttpServer
  load(): Promise<Load>
  metrics: MergedMetrics
  /** Offers the main process's services to a new child. */
  attach(child: Child): void
}

type Member = {
  child: Child
  /** A draining process gets no new connections, and closes each of its own after the next response. */
  state: 'starting' | 'serving' | 'draining' | 'stopping'
  connections: number
  handovers: number
  isResponsive: boolean
}

export class RequestPool {
  readonly #deps: RequestPoolDeps
  readonly #members = new Set<Member>()
  readonly #policy: ScalingPolicy | undefined
  readonly #idleCores = idleCoresMeter()
  readonly #sampling: Periodic
  #mainConnections = 0
  #mainWeight = 1
  #nextStart = 0
  #sentCertificate: Buffer | undefined

  constructor(deps: RequestPoolDeps) {
    this.#deps = deps
    const { processes, logger } = deps.options
    this.#policy = processes === 'auto' ? new ScalingPolicy(deps.limit) : undefined
    this.#sampling = new Periodic(
      systemClock,
      SAMPLE_MS,
      () => this.#reconcile(),
      error => logger.warn({ err: error }, 'cannot adjust the request processes; trying again'),
    )
  }

  /** Resolves when the initial processes serve. Errors: FatalError. */
  async start(): Promise<void> {
    this.#deps.server.divert = socket => this.#divert(socket)
    await Promise.all(Array.from({ length: this.#wanted }, () => this.#add()))
    this.#sampling.start()
  }

  /** Resolves when all request processes have answered their requests and ended. */
  async stop(): Promise<void> {
    this.#sampling.stop()
    await Promise.all([...this.#members].map(member => this.#remove(member)))
  }

  /** Resolves when the processes have sent the keys that they have counted for contributor insights. */
  async flushInsights(): Promise<void> {
    await Promise.allSettled(this.#in('serving', 'draining').map(({ child }) => child.channel.call('flushInsights')))
  }

  get #wanted(): number {
    return (this.#policy?.target ?? this.#deps.limit) - 1
  }

  #in(...states: Member['state'][]): Member[] {
    return [...this.#members].filter(({ state }) => states.includes(state))
  }

  /** Sends the socket to the process with the fewest connections. Returns false if that is the main process. */
  #divert(socket: Socket): boolean {
    const [member] = this.#in('serving')
      .filter(({ isResponsive, handovers }) => isResponsive && handovers < MAX_HANDOVERS)
      .sort((a, b) => a.connections - b.connections)
    if (!member || this.#mainConnections < member.connections * this.#mainWeight) {
      this.#mainConnections += 1
      return false
    }
    member.connections += 1
    member.handovers += 1
    const release = () => {
      member.handovers -= 1
      socket.destroy()
    }
    member.child.channel.callWithSocket('accept', socket).then(release, release)
    return true
  }

  async #reconcile(): Promise<void> {
    const serving = this.#in('serving')
    const draining = this.#in('draining')
    const [main, ...others] = await Promise.all([this.#deps.load(), ...[...serving, ...draining].map(loadOf)])
    if (!this.#sampling.isStarted) return
    this.#mainConnections = main.connections
    const idleCores = this.#idleCores()
    const loads = [main, ...others.slice(0, serving.length)]
    if (loads.every(load => load !== undefined)) {
      if (this.#in('starting').length === 0) this.#policy?.observe(loads, idleCores, requestDemand(loads))
      this.#balance(serving, loads)
    }
    // Closing an idle connection could fail a request that is just being sent, so these wait for their clients.
    for (const member of draining) if (member.connections + member.handovers === 0) void this.#remove(member)
    this.#resize()
    this.#renewTls()
  }

  #balance(serving: Member[], loads: Load[]): void {
    this.#mainWeight = nextMainWeight(this.#mainWeight, loads)
    const [main, ...others] = excessConnections(this.#mainWeight, loads)
    this.#deps.server.shed(main!)
    this.#mainConnections -= main!
    for (const [i, member] of serving.entries()) {
      member.child.channel.notify('shed', others[i]!)
      member.connections -= others[i]!
    }
  }

  #resize(): void {
    for (const member of this.#in('serving').slice(this.#wanted)) {
      member.state = 'draining'
      member.child.channel.notify('shed', Number.POSITIVE_INFINITY)
    }
    for (let count = this.#in('starting', 'serving').length; count < this.#wanted; count++) {
      const [draining] = this.#in('draining')
      if (draining) draining.state = 'serving'
      else if (systemClock.monotonic() >= this.#nextStart) this.#add().catch(error => this.#startFailed(error))
    }
  }

  #startFailed(error: Error): void {
    this.#nextStart = systemClock.monotonic() + RESTART_MS
    if (this.#sampling.isStarted)
      this.#deps.options.logger.error({ err: error }, 'cannot start a request process; trying again')
  }

  #renewTls(): void {
    const { tls } = this.#deps.options
    if (!tls || tls.certificate === this.#sentCertificate || this.#in('starting').length > 0) return
    this.#sentCertificate = tls.certificate
    for (const { child } of this.#in('serving', 'draining')) child.channel.notify('renewTls', tls)
  }

  async #add(): Promise<void> {
    const { options, attach, metrics } = this.#deps
    const child = new Child('request', options)
    const member: Member = { child, state: 'starting', connections: 0, handovers: 0, isResponsive: true }
    this.#members.add(member)
    attach(child)
    void child.ended.then(how => {
      this.#members.delete(member)
      metrics.remove(child)
      if (member.state === 'serving')
        options.logger.error({ child: child.pid, how }, 'a request process has crashed and will be replaced')
      else options.logger.info({ child: child.pid }, 'a request process has stopped')
    })
    await child.ready
    if (member.state !== 'starting') return
    member.state = 'serving'
    metrics.add(child, () => child.channel.call('metrics'))
    options.logger.info({ child: child.pid }, 'a request process has started')
  }

  async #remove(member: Member): Promise<void> {
    const { child, state } = member
    member.state = 'stopping'
    if (state !== 'starting') {
      // The process is killed in any case, and holds no data.
      await child.channel.call('stop').catch(() => {})
      await this.#deps.metrics.collect(child)
    }
    await child.kill()
  }
}

/** Returns undefined if the process does not answer in time. It then gets no connections until it answers again. */
async function loadOf(member: Member): Promise<Load | undefined> {
  const load = await withTimeout(systemClock, SAMPLE_MS, member.child.channel.call('load')).catch(() => undefined)
  member.isResponsive = load !== undefined
  if (load) member.connections = load.connections
  return load
}

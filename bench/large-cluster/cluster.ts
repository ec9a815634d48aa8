/** Runs a modelled cluster through events, and measures each one. */
import { REPLICAS, startController, TASKS } from './controller.ts'
import { Etcd, type Write } from './etcd.ts'
import { Loop } from './loop.ts'
import { NODES, Nodes } from './nodes.ts'

export const ZONES = ['a', 'b', 'c']

/** The cluster is at rest when the controller has written nothing for this long, which exceeds all its intervals. */
const REST_MS = 660_000
const MINUTE_MS = 60_000

export type Phase = {
  name: string
  /** The controller and the nodes take turns at this interval while anything happens. */
  stepMs: number
  /** The longest step while nothing but copies and cleanups happens. It is a minute by default. */
  idleMs?: number
  /** See `Loop`. */
  leastDelayMs?: Record<string, number>
  begin(nodes: Nodes): void
  /** The phase's first result, such as a completed repair. `ms` is the time since its start. */
  isReached?(nodes: Nodes, ms: number): boolean
  /** It is called when that is reached. */
  afterwards?(nodes: Nodes): void
  /** The phase ends after this time instead of at rest. */
  forMs?: number
}

export type Result = {
  name: string
  /** The times until the first result, and until the controller's last change. */
  reachedMs: number | undefined
  restMs: number | undefined
  nodes: number
  partitions: number
  copies: number
  copiedBytes: number
  transfers: number
  /** The fullest volume at any time, as a share of its size. */
  peakFill: number
  /** The bytes of the fullest node and the leaders' requests of the busiest at the end, as multiples of the mean. */
  bytesSkew: number
  workSkew: number
  /** The share of the busiest request thread that its requests need at the end. */
  busiest: number
  /** The rates are per second in the busiest minute. */
  etcd: { keys: number; keyRate: number; byteRate: number; largestCommit: number; storedBytes: number }
  longestMs: Map<string, number>
}

export class Cluster {
  readonly #loop = new Loop()
  readonly #etcd = new Etcd(this.#loop)
  readonly #clock = this.#loop.clockOf(NODES)
  readonly #nodes: Nodes

  constructor(volumeBytes: number) {
    this.#nodes = new Nodes(this.#etcd, volumeBytes)
  }

  async start(nodes: number, partitions: number): Promise<void> {
    for (let i = 0; i < nodes; i++) this.#nodes.add(ZONES[i % ZONES.length]!)
    await this.#loop.complete(this.#nodes.start())
    await this.#loop.complete(startController(this.#loop, this.#etcd, this.#nodes, partitions))
  }

  async run({
    name,
    stepMs,
    idleMs = MINUTE_MS,
    leastDelayMs = {},
    begin,
    isReached,
    afterwards,
    forMs,
  }: Phase): Promise<Result> {
    const [loop, nodes, { writes }] = [this.#loop, this.#nodes, this.#etcd]
    const [start, before] = [loop.now, { ...nodes.totals }]
    let [changedAt, ms, peakFill] = [start, stepMs, 0]
    let reachedMs: number | undefined
    loop.leastDelayMs = leastDelayMs
    begin(nodes)
    for (;;) {
      const known = writes.length
      loop.now += ms
      nodes.step(ms, this.#clock.now())
      await loop.drain()
      if (writes.slice(known).some(isChange)) changedAt = loop.now
      for (const { usedBytes } of nodes.live.values()) peakFill = Math.max(peakFill, usedBytes / nodes.volumeBytes)
      if (reachedMs === undefined && isReached?.(nodes, loop.now - start)) {
        reachedMs = loop.now - start
        afterwards?.(nodes)
      }
      const isOver = (reachedMs !== undefined || !isReached) && isSettled(nodes) && loop.now - changedAt > REST_MS
      if (forMs === undefined ? isOver : loop.now - start >= forMs) break
      if (loop.now - start > 60 * 86_400_000) throw new Error(`"${name}" has not come to rest in 60 days`)
      const isActive = changedAt === loop.now || !isServed(nodes)
      ms = isActive ? stepMs : Math.max(stepMs, Math.ceil(Math.min(idleMs, nodes.nextCopyMs)))
    }
    const live = [...nodes.live.values()]
    const result: Result = {
      name,
      reachedMs,
      restMs: forMs === undefined ? changedAt - start : undefined,
      nodes: live.length,
      partitions: nodes.table!.partitions.length,
      copies: nodes.totals.copies - before.copies,
      copiedBytes: nodes.totals.copiedBytes - before.copiedBytes,
      transfers: nodes.totals.transfers - before.transfers,
      peakFill,
      bytesSkew: skewOf(live.map(({ usedBytes }) => usedBytes)),
      workSkew: skewOf(live.map(({ rate }) => rate)),
      busiest: Math.max(...live.map(({ demand }) => demand)),
      etcd: { ...loadOf(writes.splice(0)), storedBytes: this.#etcd.storedBytes },
      longestMs: new Map(Object.values(TASKS).map(task => [task, loop.longestMs.get(task) ?? 0])),
    }
    loop.longestMs.clear()
    return result
  }
}

/** Tells whether every partition has all of its replicas on running nodes. */
export function isRepaired({ partitions }: Nodes): boolean {
  return partitions.values().every(({ replicas }) => replicas.filter(({ copy }) => !copy).length >= REPLICAS)
}

/** Tells whether no request thread is saturated. */
export function isServed({ live }: Nodes): boolean {
  return live.values().every(({ demand }) => demand <= 1)
}

function isSettled({ live, partitions, table }: Nodes): boolean {
  if (table!.resharding || table!.retired || live.values().some(({ cleanups }) => cleanups.length > 0)) return false
  return partitions.values().every(({ record }) => !record.move && !record.lead)
}

function isChange({ owner }: Write): boolean {
  return owner !== NODES
}

function skewOf(values: number[]): number {
  return (Math.max(...values) * values.length) / values.reduce((sum, value) => sum + value, 0)
}

function loadOf(writes: Write[]): Omit<Result['etcd'], 'storedBytes'> {
  const total = (some: Write[], field: 'keys' | 'bytes') => some.reduce((sum, write) => sum + write[field], 0)
  const minutes = [...Map.groupBy(writes, ({ at }) => Math.floor(at / MINUTE_MS)).values()]
  const rateOf = (field: 'keys' | 'bytes') => minutes.reduce((most, some) => Math.max(most, total(some, field) / 60), 0)
  const largestCommit = writes.filter(isChange).reduce((most, { bytes }) => Math.max(most, bytes), 0)
  return { keys: total(writes, 'keys'), keyRate: rateOf('keys'), byteRate: rateOf('bytes'), largestCommit }
}

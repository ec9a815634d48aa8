/** Generates a script from a seed. Each run has its own mix of requests and faults, so rare mixes occur too. */

import { type Random, randomOf } from '../../scripts/harness/random.ts'
import { BUILD_FAULTS, fillerOf } from './builds.ts'
import type { DisasterSetup } from './disaster.ts'
import type { FaultStep } from './fault.ts'
import { FAULT_KINDS, type FaultKind, faultOf, WITH_A_LOSS } from './faults.ts'
import { GRAY_FAULTS, GRAY_KINDS, GRAY_LEASE_MS } from './gray-faults.ts'
import { drawJobs } from './jobs.ts'
import { drawMix, drawTransfer } from './mix.ts'
import type { Request, Script, Setup, Step } from './script.ts'
import { TIMED_KINDS } from './timed-faults.ts'

type Chances = readonly (readonly [weight: number, value: number])[]

/** The ranges from which a run's size is drawn. */
type Size = {
  requests: readonly [least: number, most: number]
  nodes: Chances
  partitions: Chances
  faults: Chances
  /** The lease durations in milliseconds. */
  leases: number[]
  pauses: number[]
}

export const SIZES = {
  /** Long runs have many overlapping requests and faults. */
  long: {
    requests: [200, 200],
    nodes: [
      [1, 1],
      [3, 2],
      [5, 3],
      [2, 4],
    ],
    partitions: [
      [2, 1],
      [3, 2],
      [1, 3],
    ],
    faults: [
      [1, 0],
      [2, 3],
      [4, 7],
      [3, 14],
    ],
    leases: [600, 1500, 3000],
    pauses: [2, 10, 50, 150],
  },
  /** Short runs cover more seeds in the same time. */
  short: {
    requests: [10, 60],
    nodes: [
      [1, 1],
      [5, 2],
      [4, 3],
    ],
    partitions: [
      [3, 1],
      [3, 2],
    ],
    faults: [
      [1, 0],
      [3, 1],
      [4, 2],
      [2, 4],
    ],
    leases: [600, 1500],
    pauses: [2, 10, 50],
  },
} satisfies Record<string, Size>

export type SizeName = keyof typeof SIZES

/** `often` names a fault that should occur more often than the others. With `hidden`, every seed has hidden keys. */
export type DrawOptions = { size?: SizeName; requests?: number; often?: FaultKind; hidden?: boolean }

export function drawScript(seed: number, { size: name = 'long', requests, often, hidden }: DrawOptions = {}): Script {
  const choices = randomOf(seed, 0)
  const size: Size = SIZES[name]
  const more = randomOf(seed, 1)
  const setup: Setup = { ...drawSetup(choices, size), uneven: more.pick([0, 0, 30, 150]) }
  // A deposed leader is read only through a server that sends it no write, and the read must meet a changed item.
  const seeksStaleReads = often === 'deposed while asked'
  if (seeksStaleReads) Object.assign(setup, { nodes: 3, replicas: 3, servers: 2, partitions: 1 })
  const drawn = drawSteps(choices, setup, size, requests ?? choices.between(...size.requests))
  const steps = more.chance(0.4) || seeksStaleReads ? drawn.map(looksOnly) : drawn
  if (seed % 3 === 0) setup.slowDisks = true
  if (seed % 4 < 2) setup.idleMs = randomOf(seed, 17).pick([20, 100, 400])
  if (seed % 19 < 4) setup.checksLiveness = true
  if (seed % 2 === 1 || hidden) {
    const isLate = more.chance(0.4) && !hidden
    setup.encryption = { isLate, newKeysAt: more.some(isLate ? 1 : 0, 2, () => more.below(spanOf(steps))) }
  }
  const faults = drawFaults(choices, setup, size, spanOf(steps), often)
  const plain = { seed, setup, steps, faults }
  const script = seed % 5 === 0 ? withConsumers(plain, randomOf(seed, 2)) : plain
  const padded = seed % 7 < 2 ? withLargeItems(script, randomOf(seed, 3)) : script
  const whole = seed % 13 === 0 ? withVectors(padded, randomOf(seed, 13)) : padded
  const stalled = seed % 23 > 19 ? withStalledMerges(whole, randomOf(seed, 23)) : whole
  const hasBuild = (seed % 37 > 18 && seed % 37 < 28) || (often !== undefined && often in BUILD_FAULTS)
  const merged = hasBuild ? withBuild(stalled, randomOf(seed, 37)) : stalled
  if (seed % 11 === 0) return withDisaster(merged, randomOf(seed, 5))
  // With late encryption, the simulated API has no keys. The wait for a restore would postpone the check of liveness.
  const hasBackup = seed % 11 === 8 && !setup.encryption?.isLate && !setup.checksLiveness
  const last = hasBackup ? withBackup(merged, randomOf(seed, 11)) : merged
  return seed % 29 > 24 ? withGrayFaults(last, randomOf(seed, 29)) : last
}

/** Adds faults of nodes that stay alive, and makes the run so long that leadership leaves them under load. */
function withGrayFaults(script: Script, choices: Random): Script {
  if (script.faults.some(({ kind }) => kind === 'log loses its end')) return script
  const setup = { ...script.setup, leaseMs: choices.pick([script.setup.leaseMs, GRAY_LEASE_MS, GRAY_LEASE_MS]) }
  const { steps, faults } = stretched(script, GRAY_RUN_MS)
  const kinds = GRAY_KINDS.filter(kind => isBearable(kind, setup))
  const added = choices.some(1, 2, () => drawFault(choices, setup, choices.pick(kinds), GRAY_RUN_MS / 5))
  return { ...script, setup, steps, faults: [...faults, ...added].sort((a, b) => a.at - b.at) }
}

export function isBearable(kind: FaultKind, setup: Setup): boolean {
  return faultOf(kind).bearable?.(setup) ?? true
}

/** Adds a backup and point-in-time recovery, and more of what could tear them: transfers, wrong clocks and splits. */
function withBackup({ seed, steps, faults, ...drawn }: Script, choices: Random): Script {
  const span = spanOf(steps)
  const skew = choices.pick([drawn.setup.skew, 500, 2000])
  const setup = { ...drawn.setup, skew, backupAt: choices.below(span), archives: true }
  const transfers = transferSteps(choices, setup, steps, span)
  const loses = faults.some(({ kind }) => kind === 'log loses its end')
  const kinds: FaultKind[] = ['clock jumps', 'lease lost', 'partition split', 'partitions merged']
  const added = choices.some(0, 3, () => drawFault(choices, setup, choices.pick(kinds), span / 1.5))
  if (choices.chance(0.4) && !faults.some(({ kind }) => kind === 'clock is far off')) {
    const wrong = drawFault(choices, setup, 'clock is far off', span / 1.5)
    // A process that starts with a wrong clock has no earlier time to go by.
    const restart = drawFault(choices, setup, wrong.node!.startsWith('n') ? 'process ends' : 'server ends', 1)
    added.push(wrong, ...(!loses && choices.chance(0.5) ? [{ ...restart, node: wrong.node, at: wrong.at }] : []))
  }
  const hasMoreData = setup.build || steps.some(step => 'padding' in step)
  // Crashes in jobs interrupt many transactions, so some runs go without them.
  const jobs =
    seed % 5 === 2 ? undefined : drawJobs(choices, hasMoreData ? 15 : 1, loses ? ['server'] : ['server', 'node'])
  return {
    seed,
    setup: { ...setup, jobs },
    steps: [...steps, ...transfers],
    faults: [...faults, ...added].sort((a, b) => a.at - b.at),
  }
}

/** Returns the steps of a further client, which transfers money throughout the run. */
function transferSteps(choices: Random, setup: Setup, steps: Step[], span: number): Step[] {
  const client = 1 + Math.max(...steps.map(step => step.client))
  const count = Math.ceil(steps.length / 8)
  return Array.from({ length: count }, () => ({
    ...drawTransfer(choices),
    client,
    server: choices.below(setup.servers),
    pause: choices.below(Math.ceil((2 * span) / count)),
  }))
}

/** Adds merges that are given up after a seal. The short deadlines also race with the switch. */
function withStalledMerges(script: Script, choices: Random): Script {
  const setup = { ...script.setup, partitions: 3, stream: false, sealMs: choices.pick([0, 20, 300]) }
  const { steps, faults } = stretched(script)
  const kinds = ['merge stalls', 'merge stalls', 'partitions merged', 'partition split'] as const
  const added = choices.some(3, 6, () => drawFault(choices, setup, choices.pick(kinds), spanOf(steps) / 1.5))
  return { ...script, setup, steps, faults: [...faults, ...added].sort((a, b) => a.at - b.at) }
}

/** Adds an index that is built throughout the run, a client that changes its items, and splits, merges and elections. */
function withBuild(script: Script, choices: Random): Script {
  const { steps, faults } = stretched(script)
  const span = spanOf(steps)
  const items = choices.pick([40, 100, 160])
  const pages = items / 4 / script.setup.partitions
  const setup = { ...script.setup, build: { items, pageMs: Math.ceil((choices.pick([0.5, 1, 2]) * span) / pages) } }
  const client = 1 + Math.max(...steps.map(step => step.client))
  const count = choices.pick([3, 20, 60])
  const writes = Array.from({ length: count }, (_, i): Step => {
    const pause = choices.below(Math.ceil((2 * span) / count))
    const step = { client, server: choices.below(setup.servers), pause, key: fillerOf(2 * choices.below(items / 2)) }
    const owner = choices.pick([undefined, 'ann', `o${i % 11}`])
    return choices.chance(0.5) ? { ...step, op: 'delete' } : { ...step, op: 'put', value: `f${i}`, owner }
  })
  const loses = faults.some(({ kind }) => kind === 'log loses its end')
  const all: FaultKind[] = [
    'partition split',
    'partition split',
    'partitions merged',
    'lease lost',
    'process ends',
    'page arrives late',
  ]
  const kinds = all.filter(kind => isBearable(kind, setup) && (!loses || WITH_A_LOSS.has(kind)))
  const added = choices.some(4, 9, () => drawFault(choices, setup, choices.pick(kinds), span / 1.5))
  return { ...script, setup, steps: [...steps, ...writes], faults: [...faults, ...added].sort((a, b) => a.at - b.at) }
}

/** Gives most puts a vector, and adds a client that searches throughout the run. */
function withVectors(script: Script, choices: Random): Script {
  const vectors = { isHashed: choices.chance(0.5), isLate: choices.chance(0.3) }
  const point = () => [choices.between(-9, 9), choices.between(-9, 9)]
  const steps = script.steps.map(step =>
    (step.op === 'put' || step.op === 'putIf') && choices.chance(0.8) ? { ...step, point: point() } : step,
  )
  const owners = ['nobody', ...steps.flatMap(step => ('owner' in step && step.owner) || [])]
  const client = 1 + Math.max(...steps.map(step => step.client))
  const count = Math.ceil(steps.length / 5)
  const timing = () => ({
    client,
    server: choices.below(script.setup.servers),
    pause: choices.below(Math.ceil((2 * spanOf(steps)) / count)),
  })
  const added = Array.from({ length: count }, (_, i): Step => {
    // The creation is repeated, because it is refused while another change is under way.
    if (vectors.isLate && i % 4 === 1) return { ...timing(), op: 'addVectorIndex', index: vectors }
    const owner = vectors.isHashed ? choices.pick(owners) : undefined
    return { ...timing(), op: 'search', point: point(), owner, below: choices.pick([undefined, 2, 50]) }
  })
  return { ...script, setup: { ...script.setup, vectors }, steps: [...steps, ...added] }
}

/** Adds the loss of the metadata or the logs. The nodes then have the only copies, so their own faults are left out. */
function withDisaster({ seed, setup, steps, faults }: Script, choices: Random): Script {
  const disaster: DisasterSetup = {
    loses: choices.pick<DisasterSetup['loses']>([['metadata'], ['logs'], ['metadata', 'logs']]),
    at: choices.below(spanOf(steps)),
    noticedMs: choices.between(100, 4000),
    killedMs: choices.below(choices.pick([50, 500, 3000])),
  }
  // Consumers would have seen the lost writes, and a crash during a change of tables or keys can lose whole files.
  const isSteady = !setup.consumers && !setup.encryption?.isLate
  if (disaster.loses.includes('logs') && isSteady && choices.chance(0.4)) {
    const kept = steps.filter(step => !('name' in step))
    // The outage must be longer than the difference between clocks.
    const crash = { ...disaster, crashes: true, noticedMs: disaster.noticedMs + 2 * setup.skew }
    return { seed, setup: { ...setup, disaster: crash }, steps: kept, faults: [] }
  }
  const bearable = faults.filter(({ kind }) => WITH_A_LOSS.has(kind) && kind !== 'log loses its end')
  return { seed, setup: { ...setup, disaster }, steps, faults: bearable }
}

/** Gives some items a size of several KB. */
function withLargeItems(script: Script, choices: Random): Script {
  const steps = script.steps.map(step =>
    (step.op === 'put' || step.op === 'putIf') && choices.chance(0.4)
      ? { ...step, padding: choices.between(2000, 9000) }
      : step,
  )
  return { ...script, steps }
}

const STRETCHED_MS = 3000
const GRAY_RUN_MS = 12_000

/** Makes a run longer, because a table is split or merged only one step at a time. */
function stretched({ steps, faults }: Pick<Script, 'steps' | 'faults'>, spanMs = STRETCHED_MS) {
  const stretch = Math.ceil(spanMs / spanOf(steps))
  return {
    steps: steps.map(step => ({ ...step, pause: (step.pause + 5) * stretch })),
    faults: faults.map(fault => ({ ...fault, at: fault.at * stretch })),
  }
}

/** Adds stream consumers, and what concerns them: splits and merges, and trouble on the servers. */
function withConsumers({ seed, setup, ...drawn }: Script, choices: Random): Script {
  const { steps, faults } = stretched(drawn)
  const span = spanOf(steps)
  const consumers = { pauseMs: choices.pick([20, 100, 500]), records: choices.pick([1, 5, 100]) }
  const kinds = ['partition split', 'partition split', 'partitions merged', 'partitions merged'] as const
  const added = choices.some(3, 8, () => drawFault(choices, setup, choices.pick(kinds), span / 1.5))
  if (!setup.stream) added.push(drawFault(choices, setup, 'stream enabled during a merge', span / 4))
  if (choices.chance(0.3)) added.push(drawFault(choices, setup, 'server ends', span))
  if (choices.chance(0.3)) {
    const jump = drawFault(choices, setup, 'clock jumps', span)
    added.push({ ...jump, node: `s${choices.below(setup.servers)}`, amount: -Math.abs(jump.amount!) })
  }
  return { seed, setup: { ...setup, consumers }, steps, faults: [...faults, ...added].sort((a, b) => a.at - b.at) }
}

export function drawSetup(choices: Random, size: Size): Setup {
  const nodes = choices.weighted(size.nodes)
  return {
    nodes,
    servers: choices.between(1, 2),
    partitions: choices.weighted(size.partitions),
    replicas: Math.min(nodes, 3),
    depth: choices.pick([1, 4]),
    leaseMs: choices.pick(size.leases),
    pace: { usual: choices.pick([0.3, 2, 10]), slow: choices.pick([0, 0.01, 0.1]), slowMs: choices.pick([20, 200]) },
    skew: choices.pick([0, 50, 2000]),
    localIndex: choices.chance(0.4),
    globalIndex: choices.chance(0.5),
    stream: choices.chance(0.5),
    timeToLive: choices.chance(0.4),
    graceMs: choices.pick([500, 3000, 3600_000]),
    checkpointMs: choices.pick([0, 0, 100, 700]),
    repairAfterMs: choices.pick([2000, 3600_000]),
  }
}

function drawSteps(choices: Random, setup: Setup, size: Size, requests: number): Step[] {
  const clients = choices.between(2, 6)
  const pause = choices.pick(size.pauses)
  const mix = drawMix(choices, setup)
  const looks = choices.pick([0, 0.3, 0.6])
  const isFaithful = choices.chance(0.5)
  const last: Request[] = []
  return Array.from({ length: requests }, (_, i) => {
    const client = i % clients
    const server = isFaithful ? client % setup.servers : choices.below(setup.servers)
    const step = { client, server, pause: choices.below(2 * pause) }
    const look = choices.chance(looks) ? lookAt(last[client]) : undefined
    last[client] = look ?? choices.weighted(mix)()
    return { ...step, ...last[client] }
  })
}

/** Turns a step into a read, for the server that only readers use. */
function looksOnly(step: Step): Step {
  const { client, server, pause } = step
  const look = server === 1 ? lookAt(step) : undefined
  return look ? { client, server, pause, ...look } : step
}

/** Returns a read that shows whether the request took effect. */
function lookAt(request: Request | undefined): Request | undefined {
  switch (request?.op) {
    case 'put':
    case 'putIf':
    case 'delete':
    case 'add':
      return { op: 'get', key: request.key }
    case 'append':
      return { op: 'readLists', keys: request.keys }
    case 'transfer':
      return { op: 'readAccounts' }
    default:
      return undefined
  }
}

/** Estimates how long the clients take without faults. */
function spanOf(steps: Step[]): number {
  const byClient = new Map<number, number>()
  for (const { client, pause } of steps) byClient.set(client, (byClient.get(client) ?? 0) + pause + 5)
  return Math.max(0, ...byClient.values())
}

function drawFaults(
  choices: Random,
  setup: Setup,
  size: Size,
  span: number,
  wished: FaultKind | undefined,
): FaultStep[] {
  const possible = FAULT_KINDS.filter(kind => !(kind in GRAY_FAULTS) && isBearable(kind, setup))
  const likely = choices.pick([0.1, 0.1, 0.3, 0.6])
  // A loss of log entries would lose writes together with a wished fault, even without the planted bug.
  const drawn = possible.filter(kind => choices.chance(likely) && !(wished && kind === 'log loses its end'))
  const loses = drawn.includes('log loses its end')
  const kinds = loses ? drawn.filter(kind => WITH_A_LOSS.has(kind)) : drawn
  const timed: FaultKind[] = TIMED_KINDS.filter(kind => possible.includes(kind))
  const drawnOften = !loses && timed.length > 0 && choices.chance(0.5) ? [choices.pick(timed)] : kinds
  const often = wished === undefined || !possible.includes(wished) ? drawnOften : [wished]
  const count = kinds.length + often.length === 0 ? 0 : choices.weighted(size.faults)
  const used = new Map<FaultKind, number>()
  const faults: FaultStep[] = []
  for (let i = 0; i < count; i++) {
    const kind = choices.pick(kinds.length === 0 || choices.chance(0.5) ? often : kinds)
    const times = (used.get(kind) ?? 0) + 1
    if (times > (faultOf(kind).atMost ?? Number.POSITIVE_INFINITY)) continue
    used.set(kind, times)
    faults.push(drawFault(choices, setup, kind, span))
  }
  return faults.sort((a, b) => a.at - b.at)
}

export function drawFault(choices: Random, setup: Setup, kind: FaultKind, span: number): FaultStep {
  const place = choices.below(setup.nodes)
  const other = `n${(place + choices.between(1, Math.max(1, setup.nodes - 1))) % setup.nodes}`
  const params = { choices, setup, node: `n${place}`, other, server: `s${choices.below(setup.servers)}` }
  const latest = (TIMED_KINDS as FaultKind[]).includes(kind) ? 0.7 : 1.5
  return { at: choices.below(Math.max(1, Math.round(span * latest))), ms: 0, kind, ...faultOf(kind).draw(params) }
}

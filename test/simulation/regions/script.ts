/** A run of three regions as plain data, and how it is drawn from a seed. */
import { type Random, randomOf } from '../../../scripts/harness/random.ts'
import type { FaultStep } from '../fault.ts'
import { type FaultKind, faultOf } from '../faults.ts'
import type { Setup } from '../script.ts'

export const REGIONS = ['us-east-1', 'eu-west-1', 'ap-south-1']
export const KEYS = Array.from({ length: 12 }, (_, i) => `k${i}`)

/**
 * Each run has one theme.
 * - `transact`: transactions span partitions, and hold their locks for long.
 * - `collect`: tombstones and outbox rows are removed within seconds.
 * - `repair`: pulls lose their versions, which only the periodic comparison can find.
 * - `delete`, `disassociate` and `lose`: one region leaves the group.
 * - `rewind`: after the work, one region runs from an older copy, and then its original returns.
 * - `settings`: after the work, the regions make conflicting changes to the table while they are cut off.
 */
const THEMES = [
  'plain',
  'split',
  'transact',
  'expire',
  'collect',
  'repair',
  'delete',
  'disassociate',
  'lose',
  'rewind',
  'settings',
] as const
export type Theme = (typeof THEMES)[number]

/** `repeat` puts the value that the region has, and `expire` puts one that expires within a second. */
type Operation = 'put' | 'update' | 'repeat' | 'expire' | 'delete' | 'transact' | 'addIndex'

/** `at`: milliseconds after the start. Only a transaction uses the second key. */
export type RegionStep = { at: number; region: number; op: Operation; keys: [string, string] }

/** `cut` stops the messages from `region` to `to`, and `drop` empties the answers to pulls on that way. */
export type RegionFault =
  | { at: number; ms: number; region: number; kind: 'cut' | 'drop'; to: number }
  | (FaultStep & { region: number })

export type RegionsScript = {
  seed: number
  theme: Theme
  setups: (Setup & { clockOffsetMs: number })[]
  /** This many regions have a replica at the start. The others are added during the work. */
  early: number
  leaving?: { region: number; at: number }
  steps: RegionStep[]
  faults: RegionFault[]
}

const KILLS: FaultKind[] = [
  'process ends',
  'power cut',
  'server ends',
  'server freezes',
  'lease lost',
  'append takes, and seems to fail',
  'checkpoint',
]

export function drawRegions(seed: number, theme: Theme = THEMES[seed % THEMES.length]!): RegionsScript {
  const choices = randomOf(seed, 0)
  const span = theme === 'collect' ? 9000 : 2500
  const table = { localIndex: choices.chance(0.3), globalIndex: choices.chance(0.15) }
  const skewMs = choices.pick([0, 0, 500, 300_000])
  const setups = REGIONS.map(() => ({ ...drawSetup(choices, table), clockOffsetMs: choices.between(-skewMs, skewMs) }))
  // The table of an encrypted region hides its keys, and a region without encryption refuses to join it.
  for (const setup of setups) setup.encryption ??= setups[0]!.encryption
  if (theme === 'transact')
    for (const setup of setups) Object.assign(setup, { partitions: 2, pace: { ...setup.pace, usual: 30 } })
  const region = () => choices.below(REGIONS.length)
  const step = (op: Operation): RegionStep => {
    const first = choices.below(KEYS.length)
    const second = (first + choices.between(1, KEYS.length - 1)) % KEYS.length
    return { at: choices.below(span), region: region(), op, keys: [KEYS[first]!, KEYS[second]!] }
  }
  const operation = () =>
    choices.weighted<Operation>([
      [4, 'put'],
      [1, 'update'],
      [2, 'repeat'],
      [theme === 'expire' ? 4 : 0.3, 'expire'],
      [theme === 'collect' ? 6 : 3, 'delete'],
      [theme === 'transact' ? 10 : 2, 'transact'],
    ])
  const steps = choices.some(20, 45, () => step(operation()))
  // A burst makes writes meet the pending writes and the locks of the same items.
  for (const { at, keys } of steps.slice(0, 3))
    steps.push(...choices.some(2, 3, () => ({ ...step(operation()), at: at + choices.below(40), keys })))
  if (choices.chance(0.15)) steps.push(step('addIndex'))

  const between = (kind: 'cut' | 'drop'): RegionFault => {
    const from = region()
    const to = (from + choices.between(1, 2)) % REGIONS.length
    return { at: choices.below(span), ms: choices.between(100, span), region: from, kind, to }
  }
  const within = (kind: FaultKind): RegionFault => {
    const own = region()
    const setup = setups[own]!
    const names = { node: `n${choices.below(setup.nodes)}`, other: 'n0', server: 's0' }
    const { ms = 0, ...drawn } = faultOf(kind).draw({ choices, setup, ...names })
    return { at: choices.below(span), ms: Math.ceil(ms / 3), region: own, kind, ...drawn }
  }
  const reshape = () => within(choices.chance(0.75) ? 'partition split' : 'partitions merged')
  const faults = [
    ...choices.some(1, 4, () => between('cut')),
    ...(theme === 'repair' ? choices.some(1, 3, () => between('drop')) : []),
    ...choices.some(0, 2, () => within(choices.pick(KILLS))),
    ...(theme === 'split' ? choices.some(2, 4, reshape) : choices.some(0, 1, reshape)),
  ]
  const leaves = theme === 'delete' || theme === 'disassociate' || theme === 'lose'
  const leaving = leaves ? { region: choices.between(1, 2), at: choices.between(span / 2, span) } : undefined
  const early = leaves ? 3 : choices.pick([1, 2, 3, 3, 3])
  return { seed, theme, setups, early, leaving, steps, faults }
}

function drawSetup(choices: Random, table: Pick<Setup, 'localIndex' | 'globalIndex'>): Setup {
  const nodes = choices.chance(0.2) ? 2 : 1
  return {
    ...table,
    nodes,
    replicas: nodes,
    servers: 1,
    partitions: choices.chance(0.3) ? 2 : 1,
    depth: choices.pick([1, 4]),
    leaseMs: 1500,
    pace: { usual: choices.pick([1, 10]), slow: 0.01, slowMs: 50 },
    skew: choices.pick([0, 5]),
    stream: true,
    timeToLive: true,
    graceMs: 600_000,
    checkpointMs: 0,
    repairAfterMs: 600_000,
    slowDisks: choices.chance(0.2),
    encryption: choices.chance(0.3) ? { isLate: false, newKeysAt: [] } : undefined,
  }
}

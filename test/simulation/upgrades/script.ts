/** Draws a rolling upgrade, in which the last old process goes away instead of being upgraded, and returns later. */
import { type Random, randomOf } from '../../../scripts/harness/random.ts'
import { LOCKOUT_WAIT_MS } from '../../../server/cluster/state/installation/upgrade-times.ts'
import { drawSetup, SIZES } from '../draw.ts'
import type { Setup } from '../script.ts'

/** Times count from one of these moments. A moment that does not come is replaced by the end of the run. */
export type Moment = 'start' | 'lockout' | 'rule'
export type Time = { after: Moment; ms: number }

const TROUBLES = ['pause', 'cut from the metadata', 'cut from all', 'kill'] as const
export type Trouble = (typeof TROUBLES)[number]

/** A process has this trouble for a while. `controller` stands for the server that is elected at that time. */
export type Fault = { name: string; trouble: Trouble; from: Time; ms: number }

/** A process is restarted with one of the releases. */
export type Restart = { name: string; at: number; isNew: boolean }

export type UpgradeScript = {
  seed: number
  setup: Setup
  steps: Restart[]
  straggler: { name: string; trouble: Trouble; at: number; returns: Time }
  faults: Fault[]
}

/** An old process counts as gone after this time. */
const ABSENCE_MS = 5000
const STEP_MS = 700

export function drawUpgrade(seed: number): UpgradeScript {
  const choices = randomOf(seed, 0)
  const isNodeLast = choices.chance(0.3)
  const setup: Setup = {
    ...drawSetup(choices, SIZES.short),
    // With four nodes, the replicas of an absent one are rebuilt, and the upgrade ends without it.
    ...{ nodes: isNodeLast ? choices.pick([3, 4, 4]) : 3, replicas: 3, servers: 3, partitions: choices.between(1, 2) },
    ...{ leaseMs: 2000, repairAfterMs: ABSENCE_MS, checkpointMs: 0, stream: false, localIndex: false },
    encryption: { isLate: false, newKeysAt: [] },
  }
  const nodes = Array.from({ length: setup.nodes }, (_, i) => `n${i}`)
  const names = [...nodes, 's0', 's1', 's2']
  // The checks ask s0.
  const last = choices.pick(isNodeLast ? nodes : ['s1', 's2'])
  const order = names.map(name => ({ name, rank: choices.next() })).sort((a, b) => a.rank - b.rank)
  const others = order.flatMap(({ name }) => (name === last ? [] : name))
  const back = choices.chance(0.3) ? [others[0]!] : []
  const restarts = [...others, ...back, ...back]
  const steps = restarts.map((name, i) => ({ name, at: i * STEP_MS, isNew: i !== others.length }))
  const at = restarts.length * STEP_MS + choices.between(-2000, 2000)
  const returns = choices.weighted<() => Time>([
    [1, () => ({ after: 'start', ms: at + choices.below(ABSENCE_MS) })],
    [1, () => ({ after: 'start', ms: at + ABSENCE_MS + choices.below(5000) })],
    [1, () => ({ after: 'lockout', ms: choices.pick([0, 300, LOCKOUT_WAIT_MS]) + choices.below(1000) })],
    [3, () => ({ after: 'rule', ms: choices.below(4000) })],
  ])()
  const straggler = { name: last, trouble: choices.pick([...TROUBLES]), at, returns }
  const faults = choices.some(0, 4, () => drawFault(choices, [...others, 'controller', 'controller'], at))
  return { seed, setup, steps, straggler, faults }
}

function drawFault(choices: Random, names: string[], stragglerAt: number): Fault {
  const after = choices.pick<Moment>(['start', 'lockout', 'lockout', 'rule'])
  const span = { start: stragglerAt + ABSENCE_MS + 3000, lockout: LOCKOUT_WAIT_MS + 2000, rule: 2000 }[after]
  const from = { after, ms: choices.below(span) }
  return {
    name: choices.pick(names),
    trouble: choices.pick([...TROUBLES]),
    from,
    ms: choices.pick([300, 3000, 13_000]),
  }
}

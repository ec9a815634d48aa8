/** Draws a run in which clients damage a table, and a revert repairs it while they and the faults continue. */
import { type Random, randomOf } from '../../../scripts/harness/random.ts'
import { COLLECTED_CHANGES } from '../../../server/services/backup/bulk/reverts/collection.ts'
import { drawFault, drawSetup, isBearable, SIZES } from '../draw.ts'
import type { FaultStep } from '../fault.ts'
import type { FaultKind } from '../faults.ts'
import { drawJobs } from '../jobs.ts'
import type { Setup } from '../script.ts'
import type { Choice } from './model.ts'

/** The writes `early` follow the archive's snapshot, `damage` is the period, and `later` accompanies the revert. */
export type Phase = 'early' | 'damage' | 'later'

/** Each write stores a value that no other write does. Several keys make a transaction. */
export type Write = {
  phase: Phase
  client: number
  server: number
  pause: number
  op: 'put' | 'delete' | 'set' | 'set and remove'
  keys: string[]
  attribute: string
  value: string
}

export type RevertScript = {
  seed: number
  setup: Setup
  choice: Choice
  units: number
  cancelAt?: number
  previews: boolean
  undoes: boolean
  steps: Write[]
  faults: (FaultStep & { phase: Phase })[]
}

export const ATTRIBUTES = ['a', 'b', 'owner']
/** The table begins with these items. */
export const OLD_KEYS = Array.from({ length: 16 }, (_, n) => `old${n}`)
export const NEW_KEYS = Array.from({ length: 4 }, (_, n) => `new${n}`)
/** Only these are deleted after the period, and never before it. The deletion of any other item is the revert's. */
export const DELETED_LATER = OLD_KEYS.slice(0, 12)

const DELETED: Record<Phase, string[]> = { early: OLD_KEYS.slice(12), damage: OLD_KEYS, later: DELETED_LATER }
const SPANS: Record<Phase, number> = { early: 100, damage: 400, later: 2500 }
const RESHAPING: FaultKind[] = ['partition split', 'partition split', 'partitions merged', 'lease lost']
const TROUBLE: FaultKind[] = [
  ...RESHAPING,
  ...(['server ends', 'server ends', 'server ends', 'server freezes', 'process ends', 'power cut'] as const),
  ...(['connections break', 'append takes, and seems to fail', 'append fails', 'metadata away', 'partition'] as const),
]

export function drawRevert(seed: number): RevertScript {
  const choices = randomOf(seed, 0)
  const setup: Setup = {
    ...drawSetup(choices, SIZES.short),
    ...{ skew: choices.pick([0, 50, 300]), stream: false, localIndex: false },
    encryption: seed % 2 === 1 ? { isLate: false, newKeysAt: [] } : undefined,
    jobs: drawJobs(choices, 1, ['server', 'node'], [COLLECTED_CHANGES]),
  }
  const choice: Choice = {
    onConflict: choices.pick(['SKIP', 'MERGE', 'OVERWRITE']),
    events: choices.chance(0.2) ? [choices.pick(['INSERT', 'REMOVE']), 'MODIFY'] : undefined,
    having: choices.chance(0.2) ? 'a' : undefined,
  }
  const counts = { early: choices.below(6), damage: choices.between(10, 30), later: choices.pick([0, 10, 40]) }
  const steps = Object.entries(counts).flatMap(([phase, count]) => drawWrites(choices, setup, phase as Phase, count))
  const faultsOf = (phase: Phase, all: FaultKind[], most: number) => {
    const kinds = all.filter(kind => isBearable(kind, setup))
    const drawn = choices.some(0, most, () => drawFault(choices, setup, choices.pick(kinds), SPANS[phase] / 1.5))
    return drawn.map(fault => ({ ...fault, phase, ms: Math.min(fault.ms, 2000) }))
  }
  return {
    ...{ seed, setup, choice, steps },
    units: choices.pick([8, 16, 1000]),
    cancelAt: choices.chance(0.1) ? choices.below(SPANS.later) : undefined,
    previews: seed % 3 === 0,
    undoes: choices.chance(0.3),
    faults: [...faultsOf('damage', RESHAPING, 1), ...faultsOf('later', TROUBLE, 5)],
  }
}

function drawWrites(choices: Random, { servers }: Setup, phase: Phase, count: number): Write[] {
  const clients = 3
  return Array.from({ length: count }, (_, n) => {
    const op = choices.pick<Write['op']>(['put', 'delete', 'set', 'set', 'set and remove'])
    const all = op === 'delete' ? DELETED[phase] : phase === 'early' ? OLD_KEYS : [...OLD_KEYS, ...NEW_KEYS]
    const keys = [...new Set(choices.some(1, choices.pick([1, 3]), () => choices.pick(all)))]
    const timing = {
      client: n % clients,
      server: choices.below(servers),
      pause: choices.below(Math.ceil((2 * clients * SPANS[phase]) / count)),
    }
    return { phase, ...timing, op, keys, attribute: choices.pick(ATTRIBUTES), value: `${phase}-${n}` }
  })
}

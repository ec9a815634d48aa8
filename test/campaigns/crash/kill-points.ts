/** The protocol steps at which the process can be killed. */
import type { Random } from '../../../scripts/harness/random.ts'
import { decodeEntry } from '../../../server/engine/partition/entry.ts'

/** The kinds of log entries. `write` covers single writes and single-partition transactions. */
export const KINDS = ['prepare', 'commit', 'abort', 'resolve', 'token', 'write'] as const
/** Before the entry is given to the log; when it is durable, and not applied; when it is applied, and not answered. */
export const TIMES = ['before', 'durable', 'applied'] as const

/** The `count`th entry of a kind, counted from the moment at which the process learns of this point. */
export type KillPoint = { kind: (typeof KINDS)[number]; time: (typeof TIMES)[number]; count: number }

/** Without a `point`, the process is killed wherever it is. With `inRecovery`, it is killed again after its start. */
export type Kill = { point?: KillPoint; inRecovery?: KillPoint }

/** The process prints this before it kills itself. */
export const REACHED = 'The kill point is reached.'

const STEPS = KINDS.flatMap(kind => TIMES.map(time => ({ kind, time })))
/** This many of the kills in a cycle have no point. The cycle is prime, so that each step meets each workload's moment. */
const AT_ONCE = 5
/** Consecutive rounds are this far apart in the cycle, so that a short run meets several kinds. */
const STRIDE = 4

/** Any 23 consecutive numbers give every step once. */
export function killOf(number: number, choices: Random): Kill {
  const step = STEPS[(number * STRIDE) % (STEPS.length + AT_ONCE)]
  // Aborts occur during the recovery from a killed prepare.
  if (step?.kind === 'abort')
    return { point: { kind: 'prepare', time: 'durable', count: 1 }, inRecovery: { ...step, count: 1 } }
  const again: KillPoint = { kind: choices.pick(['resolve', 'write']), time: choices.pick(TIMES), count: 1 }
  return {
    point: step && { ...step, count: choices.between(1, 3) },
    inRecovery: choices.chance(0.2) ? again : undefined,
  }
}

export function kindsOf(bytes: Uint8Array): KillPoint['kind'][] {
  const entry = decodeEntry(bytes)
  if (entry.kind !== 'write') return []
  const steps = (entry.steps ?? []).flatMap((step): KillPoint['kind'][] => {
    if (step.kind === 'decide') return [step.outcome === 'committed' ? 'commit' : 'abort']
    return step.kind === 'forget' ? [] : [step.kind]
  })
  return entry.effects.length > 0 ? [...steps, 'write'] : steps
}

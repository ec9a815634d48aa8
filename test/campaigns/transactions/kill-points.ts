/** The protocol steps at which the process can be killed. */
import { decodeEntry } from '../../../server/engine/partition/entry.ts'

/** The kinds of log entries. `write` covers single writes and single-partition transactions. */
export const KINDS = ['prepare', 'commit', 'abort', 'resolve', 'token', 'write'] as const
/** Before the entry is given to the log; when it is durable, and not applied; when it is applied, and not answered. */
export const TIMES = ['before', 'durable', 'applied'] as const

/** The `count`th entry of a kind, counted from the start of the process. */
export type KillPoint = { kind: (typeof KINDS)[number]; time: (typeof TIMES)[number]; count: number }

export function kindsOf(bytes: Uint8Array): KillPoint['kind'][] {
  const entry = decodeEntry(bytes)
  if (entry.kind !== 'write') return []
  const steps = (entry.steps ?? []).flatMap((step): KillPoint['kind'][] => {
    if (step.kind === 'decide') return [step.outcome === 'committed' ? 'commit' : 'abort']
    return step.kind === 'forget' ? [] : [step.kind]
  })
  return entry.effects.length > 0 ? [...steps, 'write'] : steps
}

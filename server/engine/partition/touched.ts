/** Lists the rows that applying an entry reads (apply.ts), so that the store can load them in advance. */
import type { Touched } from '../store/touched-rows.ts'
import { imagesOf } from './changes.ts'
import type { Effect, Entry } from './entry.ts'
import type { PartitionSchema } from './schema.ts'
import { hasAllImages } from './stream-records.ts'
import type { TransactionStep } from './transaction-steps.ts'

/** `schema` is the applied schema. */
export function touchedBy(entry: Entry, schema: PartitionSchema | undefined): Touched[] {
  switch (entry.kind) {
    case 'write':
      return [...ofEffects(entry.effects), ...oldImages(entry.effects, schema), ...(entry.steps ?? []).flatMap(ofStep)]
    case 'feed':
      return ofEffects(entry.effects)
    case 'expiries':
      return entry.rows.map(({ key }) => ({ kind: 'expiry', key }))
    case 'trim':
      return [{ kind: 'changes', upTo: entry.upTo }]
    case 'collect':
      return [{ kind: 'obsoleteStamps' }]
    default:
      return []
  }
}

function ofEffects(effects: Effect[]): Touched[] {
  const touched: Touched[] = []
  for (const { key, expires, stamp } of effects) {
    if (expires !== undefined) touched.push({ kind: 'expiry', key })
    if (stamp) touched.push({ kind: 'stamp', key })
  }
  return touched
}

/** A stream record takes its old image from the row if the entry lacks it. */
function oldImages(effects: Effect[], schema: PartitionSchema | undefined): Touched[] {
  const images = schema?.table.stream && imagesOf(schema.table.stream.viewType)
  if (!images?.oldImages || hasAllImages(effects, images)) return []
  return effects.flatMap(({ key, recorded, before }) => (recorded && before !== undefined ? { kind: 'item', key } : []))
}

function ofStep(step: TransactionStep): Touched[] {
  if (step.kind === 'decide') return [{ kind: 'transaction', transaction: step.transaction }]
  if (step.kind === 'token') return [{ kind: 'transaction', token: step.token }]
  if (step.kind !== 'forget') return []
  return [
    ...step.transactions.map((transaction): Touched => ({ kind: 'transaction', transaction })),
    ...step.tokens.map((token): Touched => ({ kind: 'transaction', token })),
  ]
}

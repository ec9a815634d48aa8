/** Lists what applying an entry is going to touch (apply.ts), so that the store can read those pages in advance. */
import type { TableSchema } from '../../data/model/schema.ts'
import type { RowTable } from '../store/layout/keyed-rows.ts'
import type { Touched } from '../store/loading/write-pages.ts'
import type { Image } from '../store/rows.ts'
import type { Effect, Entry } from './entry.ts'
import type { PartitionSchema } from './schema.ts'
import type { TransactionStep } from './transaction-steps.ts'

/** `schema` is the applied schema. */
export function touchedBy(entry: Entry, schema: PartitionSchema | undefined): Touched[] {
  switch (entry.kind) {
    case 'write':
      return entry.effects.flatMap(ofEffect).concat(entry.steps?.flatMap(ofStep) ?? [])
    case 'feed':
      return entry.effects.flatMap(ofEffect)
    case 'expiries':
      return entry.rows.map(({ key, expires }) => ({ kind: 'expiry', key, time: expires }))
    case 'trim':
      return [{ kind: 'changes', upTo: entry.upTo }]
    case 'collect':
      return [{ ...entry, kind: 'obsoleteStamps' }]
    case 'schema':
      return ofSchema(entry.schema.table, schema?.table)
    default:
      return []
  }
}

/** Whether an entry may change many rows that no request has used lately. */
export function isBulk(entry: Entry): boolean {
  if (entry.kind === 'write') return entry.steps?.some(({ kind }) => kind === 'forget') === true
  return entry.kind === 'trim' || entry.kind === 'expiries' || entry.kind === 'schema' || entry.kind === 'collect'
}

function ofSchema(now: TableSchema, before: TableSchema | undefined): Touched[] {
  const touched: Touched[] = now.timeToLive === before?.timeToLive ? [] : [{ kind: 'allExpiries' }]
  if (before?.replica && before.replica.id !== now.replica?.id) touched.push({ kind: 'allStamps' })
  return touched
}

function ofEffect({ key, image, before, expires, stamp, local }: Effect): Touched[] {
  const touched = [row(undefined, key, image, before)]
  if (expires !== undefined) touched.push({ kind: 'expiry', key, time: expires })
  if (stamp) touched.push({ kind: 'stamp', key })
  for (const { index, remove, put } of local) {
    if (remove) touched.push(row(index as number, remove.key, undefined, remove.size))
    if (put) touched.push(row(index as number, put.key, put.image ?? image, put.before))
  }
  return touched
}

function row(table: RowTable, key: Uint8Array, image: Image | undefined, before: number | undefined): Touched {
  return {
    kind: 'row',
    table,
    key,
    length: image?.json.length,
    isResized: !image || before === undefined || image.size > before,
  }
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

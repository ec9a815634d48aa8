/** The transaction state changes that a log entry carries in addition to its row effects. */
import type { DecisionRow, Image, LockRow, PreparedRow, TokenRow } from '../store/rows.ts'
import type { StoreWriter } from '../store/writer.ts'

/**
 * Describes an old image as the first `start` characters of the new image, then `text`, then the last `end` characters.
 * For a deleted item, `text` is the whole image.
 */
export type Difference = { start: number; end: number; text: string }

/** What recovery needs to undo a commit's effects in this entry. Apply ignores it, and stored entries may lack it. */
export type Undo = {
  /** The index of the first effect. */
  first: number
  /** The old image of each effect. It is null for a new item, if it is large, or if the effect has it. */
  olds: (Difference | null)[]
  token?: string
}

export type TransactionStep =
  /** A participant locks the items until the transaction is decided. */
  | ({ kind: 'prepare' } & PreparedRow)
  /** A participant releases the locks. After a commit, this entry holds the effects and `committed` the commit time. */
  | { kind: 'resolve'; transaction: string; committed?: number; home?: string; undo?: Undo }
  /** The deciding partition records the decision. After a commit, this entry holds its effects and the commit time. */
  | ({ kind: 'decide'; undo?: Undo } & DecisionRow)
  /** The deciding partition records that this entry commits a client token's transaction. */
  | ({ kind: 'token' } & TokenRow)
  /** Removes obsolete decisions and the tokens that had expired at `time`. */
  | { kind: 'forget'; time: number; transactions: string[]; tokens: string[] }

/** Whether the step comes with the effects of a transaction that spans partitions. */
export function isCommit(step: TransactionStep): step is Extract<TransactionStep, { kind: 'resolve' | 'decide' }> {
  return step.kind === 'resolve' ? step.committed !== undefined : step.kind === 'decide' && step.outcome === 'committed'
}

export function applyStep(writer: StoreWriter, step: TransactionStep): void {
  const { transactions } = writer
  switch (step.kind) {
    case 'prepare':
      transactions.prepare(step)
      break
    case 'resolve':
      transactions.release(step.transaction)
      break
    case 'decide':
      transactions.decide(step)
      break
    case 'token':
      transactions.saveToken(step)
      break
    case 'forget':
      for (const transaction of step.transactions) transactions.forgetDecision(transaction)
      for (const token of step.tokens) transactions.forgetToken(token, step.time)
  }
}

/** Estimates the encoded size of a step. */
export function stepBytes(step: TransactionStep): number {
  if (isCommit(step) && step.undo) return step.undo.olds.reduce((sum, old) => sum + (old?.text.length ?? 0), 200)
  if (step.kind !== 'prepare') return 200
  return step.locks.reduce((sum, { key, image }) => sum + key.length + (image?.json.length ?? 0) + 100, 100)
}

export type PackedStep = [TransactionStep['kind'], ...unknown[]]
type PackedLock = [Uint8Array, boolean, string | null, number]
type PackedUndo = [first: number, olds: ([start: number, end: number, text: string] | null)[], token: string | null]

export function encodeStep(step: TransactionStep): PackedStep {
  switch (step.kind) {
    case 'prepare':
      return [step.kind, step.transaction, step.ticket, step.home, step.locks.map(encodeLock)]
    case 'resolve':
      if (step.committed === undefined) return [step.kind, step.transaction]
      return [step.kind, step.transaction, step.committed, ...(step.undo ? [encodeUndo(step.undo), step.home] : [])]
    case 'decide': {
      const participants = step.participants.map(({ partition, ticket }) => [partition, ticket])
      return [
        step.kind,
        step.transaction,
        step.outcome,
        step.time,
        participants,
        ...(step.undo ? [encodeUndo(step.undo)] : []),
      ]
    }
    case 'token':
      return [step.kind, step.token, step.request, step.expires, step.units]
    case 'forget':
      return [step.kind, step.time, step.transactions, step.tokens]
  }
}

export function decodeStep([kind, ...body]: PackedStep): TransactionStep {
  switch (kind) {
    case 'prepare': {
      const [transaction, ticket, home, locks] = body as [string, string, string, PackedLock[]]
      return { kind, transaction, ticket, home, locks: locks.map(decodeLock) }
    }
    case 'resolve': {
      const [transaction, committed, undo, home] = body as [string, number?, PackedUndo?, string?]
      if (undo) return { kind, transaction, committed, home, undo: decodeUndo(undo) }
      return committed === undefined ? { kind, transaction } : { kind, transaction, committed }
    }
    case 'decide': {
      const [transaction, outcome, time, participants, undo] = body as [
        string,
        DecisionRow['outcome'],
        number,
        [string, string][],
        PackedUndo?,
      ]
      const named = participants.map(([partition, ticket]) => ({ partition, ticket }))
      return { kind, transaction, outcome, time, participants: named, ...(undo && { undo: decodeUndo(undo) }) }
    }
    case 'token': {
      const [token, request, expires, units] = body as [string, string, number, number[]]
      return { kind, token, request, expires, units }
    }
    case 'forget': {
      const [time, transactions, tokens] = body as [number, string[], string[]]
      return { kind, time, transactions, tokens }
    }
  }
}

function encodeUndo({ first, olds, token }: Undo): PackedUndo {
  return [first, olds.map(old => old && [old.start, old.end, old.text]), token ?? null]
}

function decodeUndo([first, packed, token]: PackedUndo): Undo {
  const olds = packed.map(old => old && { start: old[0], end: old[1], text: old[2] })
  return token === null ? { first, olds } : { first, olds, token }
}

function encodeLock({ key, changes, image }: LockRow): PackedLock {
  return [key, changes, image?.json ?? null, image?.size ?? -1]
}

function decodeLock([key, changes, json, size]: PackedLock): LockRow {
  const image: Image | undefined = json === null ? undefined : { json, size }
  return { key, changes, image }
}

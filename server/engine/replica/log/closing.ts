/** Closes the partition of a deleted table without writing to its store, which a full disk would refuse. */

import { invariant } from '../../../base/invariant.ts'
import { chainHash } from '../../../ports/log/chain.ts'
import type { PartitionLog, Position } from '../../../ports/log/log.ts'
import { decodeEntry, encodeEntry } from '../../partition/entry.ts'
import type { PartitionSchema } from '../../partition/schema.ts'
import type { DecisionRow } from '../../store/rows.ts'
import type { Store } from '../../store/store.ts'
import type { Applier } from './applier.ts'

const READ_BYTES = 1024 * 1024
const PAGE = 500

export type Closing = {
  schema: PartitionSchema
  time: number
  /** Whether no other replica has applied entries after `end`, which would mean that the log has lost them. */
  isComplete(end: Position): Promise<boolean>
}

/**
 * Appends the closing schema unless the log has it, and returns all decisions of the partition. The append fences any
 * leader (INV-L1), and later ones commit no transaction under that schema, so the list is final (INV-T3). Returns
 * undefined if this replica cannot tell. Errors: those of the log and of reading the store.
 */
export async function closeInLog(
  store: Store,
  log: PartitionLog,
  applier: Applier,
  { schema, time, isComplete }: Closing,
): Promise<DecisionRow[] | undefined> {
  invariant(schema.closing === true, 'only a closing schema may be logged without a leader')
  const { state } = applier
  let { position, chain, epoch } = state
  let isClosed = applier.schema?.closing === true
  const decisions: DecisionRow[] = []
  for (let page = await store.transactions.decisions(0, PAGE); page.length > 0; ) {
    decisions.push(...page)
    page = await store.transactions.decisions(page.at(-1)!.number, PAGE)
  }
  // The rows belong to `position` only if nothing was applied meanwhile.
  if (applier.state !== state) return undefined
  await log.refresh()
  while (position < log.end()) {
    const entries = await log.read(position, READ_BYTES)
    if (entries.length === 0) return undefined
    for (const { bytes } of entries) {
      const entry = decodeEntry(bytes, applier.cipher)
      if (entry.previous !== chain) return undefined
      if (entry.kind === 'schema') isClosed = entry.schema.closing === true
      if (entry.kind === 'write') decisions.push(...(entry.steps ?? []).filter(step => step.kind === 'decide'))
      position += 1
      chain = chainHash(bytes)
      epoch = entry.epoch
    }
  }
  if (position > log.end() || !(await isComplete(position))) return undefined
  const closing = encodeEntry({ kind: 'schema', schema, time, epoch, previous: chain }, applier.cipher)
  if (!isClosed) await log.append(closing, position, chain)
  return decisions
}

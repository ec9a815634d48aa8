/** The part of a snapshot that relays one partition's rows from a frozen copy to the backup store. */

import type { Part } from '../../../cluster/jobs/parallel/records.ts'
import type { DepsWith } from '../deps.ts'
import { PutBatch } from '../store/put-batch.ts'
import { type FrozenPlan, frozenReader } from './frozen-reader.ts'
import { numbered, type RowIndex, rowObjectsOf, sizeOf } from './manifest.ts'
import { putJson } from './verified-objects.ts'

export const FROZEN_ROWS = 'frozen-rows'

/** The index lists the objects with the rows before `next`, which is absent when all are stored. */
export type FrozenState = { index: RowIndex; next?: string; items: number }

type FrozenDeps = DepsWith<'leaders' | 'objects' | 'logger'>

/** The node reads the next object while these are on their way. */
export const PUTS_AT_ONCE = 3

/** Errors: WorkLost if no node has its copy any more; Aborted; those of the store. */
export async function relayFrozenRows(part: Part<FrozenPlan, FrozenState>, deps: FrozenDeps): Promise<FrozenState> {
  const { partition, nodes } = part.plan.parts[part.number]!
  const state = part.state && part.state.next === undefined ? part.state : await relay(part, deps)
  for (const node of nodes)
    await deps.leaders.detachedOn!(node)
      .discard({ attempt: part.attempt, partition, tableId: part.plan.tableId })
      .catch(err => deps.logger.debug({ err, partition, node }, 'a frozen copy stays until its job has ended'))
  return state
}

async function relay(part: Part<FrozenPlan, FrozenState>, deps: FrozenDeps): Promise<FrozenState> {
  const { objects } = deps
  const { partition, from, to } = part.plan.parts[part.number]!
  const folder = `${part.plan.prefix}${partition}/`
  const read = frozenReader(part, deps)
  let saved = part.state
  let { next, items = 0 } = saved ?? ({} as Partial<FrozenState>)
  const refs = saved ? await rowObjectsOf(objects, { rows: saved.index }) : []
  const puts: Promise<void>[] = []
  let batch = new PutBatch(objects)
  let [saving, isSaving] = [Promise.resolve(), false]

  /** Saves the rows so far, while further ones are put. */
  async function save(share: number): Promise<void> {
    const [ended, listed, reached] = [batch, [...refs], { next, items }]
    batch = new PutBatch(objects)
    const ref = await ended.end(() => putJson(objects, sha256 => `${folder}index-${sha256.slice(0, 16)}.zst`, listed))
    const earlier = saved?.index.name
    saved = { index: { ...ref, objects: listed.length, bytes: sizeOf(listed) }, ...reached }
    await part.save(saved, share)
    if (earlier !== undefined && earlier !== ref.name) await objects.delete(earlier)
  }

  try {
    do {
      const { bytes, sha256, hash = to, ...page } = await read(next)
      next = page.next
      items += page.items
      if (page.items > 0) {
        // A name has its object's hash, so that the late put of a former server cannot replace it with other rows.
        const name = `${folder}rows-${numbered(refs.length)}-${sha256.slice(0, 16)}.zst`
        refs.push({ name, size: bytes.length, sha256 })
        puts.push(batch.put(name, bytes))
      }
      if (puts.length >= PUTS_AT_ONCE) await puts.shift()
      if (next !== undefined && (isSaving || !part.isSaveDue())) continue
      await saving
      isSaving = true
      saving = save((hash - from) / (to - from)).finally(() => (isSaving = false))
      // The error is not lost: it is thrown before the next checkpoint.
      saving.catch(() => {})
    } while (next !== undefined)
  } finally {
    await saving
  }
  return saved!
}

/**
 * Computes a digest of rows at an agreed log position, so that replicas can be compared. A replica that has not reached
 * the position takes the digest as it passes, so writes never pause.
 */

import type { Clock } from '../../../base/clock.ts'
import { FatalError } from '../../../base/fatal-error.ts'
import type { Position } from '../../../ports/log/log.ts'
import type { AppliedState } from '../../store/rows.ts'
import type { Store } from '../../store/store.ts'
import type { Applier } from '../log/applier.ts'

/** The time to wait for the position. */
const WAIT_MS = 1000

/**
 * `from` is the previous answer's `next`, and is absent for the first page. With `asStored`, the stored rows of items
 * are hashed instead of their values.
 */
export type DigestQuestion = { position: Position; from?: string; maxBytes: number; asStored?: true }

export type DigestAnswer =
  /** `next` is absent after the last page. */
  | { kind: 'rows'; digest: string; bytes: number; next?: string }
  /** The replica has passed the position, or did not reach it in time. */
  | { kind: 'passed' | 'behind'; applied: Position }

/** Describes how a replica differs from others. */
export type Finding = {
  /** The table of the store whose rows differ. */
  table: string
  position: Position
  /** The nodes of the replicas that it was compared with. */
  others: string[]
  /** Whether those replicas agree and form a majority. */
  isDecided: boolean
}

/** A replica's rows differ from the others'. Apply is deterministic (INV-P2), so one of them is damaged. */
export class Differing extends FatalError {
  readonly isDecided: boolean

  constructor(finding: Finding) {
    super(sentenceOf(finding))
    this.isDecided = finding.isDecided
  }
}

/** Errors: those of the disk. */
export async function digestAt(
  { position, from, maxBytes, asStored }: DigestQuestion,
  store: Store,
  applier: Applier,
  clock: Clock,
): Promise<DigestAnswer> {
  const digestPage = await store.digests.load(from, maxBytes, asStored)
  const { position: applied } = applier.state
  const read = ({ items, bytes, epoch }: AppliedState): DigestAnswer => {
    const { next, ...page } = digestPage(`${items} ${bytes} ${epoch}`)
    return { kind: 'rows', ...page, ...(next !== undefined && { next }) }
  }
  if (applied === position) return read(applier.state)
  if (applied > position) return { kind: 'passed', applied }
  return new Promise((resolve, reject) => {
    const over = () => {
      forget()
      cancel()
    }
    const forget = applier.observe(position, state => {
      over()
      try {
        resolve(read(state))
      } catch (error) {
        reject(error)
      }
    })
    const cancel = clock.after(WAIT_MS, () => {
      over()
      resolve({ kind: 'behind', applied: applier.state.position })
    })
  })
}

function sentenceOf({ table, position, others, isDecided }: Finding): string {
  const of = `of table ${table}, as of entry ${position}`
  return isDecided
    ? `its rows ${of}, are not those of ${others.join(' and ')}, which are the same`
    : `its rows ${of}, and those of ${others.join(' and ')} differ, and there is no majority`
}

/** Tracks the pools of retained and moved tables, so that their pods can be removed later. */

import type { Claim } from '../../dataplane/records.ts'
import type { Table } from '../../resources/table.ts'
import { locationOf, ordinalOf } from '../../specs/names.ts'
import type { Context, Pause } from '../context.ts'
import { poolAt, resolved } from '../pool/choice.ts'
import { removePool } from '../pool/removal.ts'
import type { TableStep } from './reconcile-state.ts'

const REQUEUE_MS = 3000

/** Returns the fields of a Table that identify its pool. */
function placeOf({ metadata: { namespace, name, uid }, spec: { storage } }: Table): Table {
  return { metadata: { namespace, name, uid }, spec: { storage } } as Table
}

/** Returns the members of a Table's claim that name its pool and the other pools that may still hold its data. */
export function placesOf(table: Table, before: Claim, context: Context): { resource: Table; former?: Table[] } {
  const resource = placeOf(resolved(table, context))
  const poolId = (place: Table) => locationOf(place, context.defaults.namespace).id
  const earlier = [...(before.former ?? []), ...(before.resource ? [before.resource] : [])]
  const former = earlier.filter(place => poolId(place) !== poolId(resource))
  return { resource, ...(former.length > 0 && { former }) }
}

/** Removes the given pools if they are unused. */
export async function leave(places: Table[], context: Context): Promise<Pause | undefined> {
  for (const place of places) {
    const pause = await removePool(poolAt(place, context), place, context)
    if (pause) return pause
  }
  return undefined
}

export const moved: TableStep = async ({ key, tableId }, context) => {
  const { former, ...claim } = context.records.claim(key) ?? {}
  if (!former) return undefined
  const pools = former.map(place => poolAt(place, context).id)
  const isThere = (node: string) => pools.some(pool => ordinalOf(pool, node) >= 0)
  const { partitions } = await context.state()
  const isReported = partitions.some(
    ({ table, replicas }) => table === key && replicas.some(({ node }) => isThere(node)),
  )
  // This applies even without pods, because their volumes may hold the only copy.
  if (isReported || (await context.records.holders(tableId)).some(isThere))
    return {
      reason: 'Draining',
      message: 'The table is moving from its previous pool.',
      requeueMs: REQUEUE_MS,
    }
  const pause = await leave(former, context)
  if (pause) return pause
  await context.records.setClaim(key, claim as Claim)
  return undefined
}

/** Tests the conditions ChangesDelayed and ChangesMissed. */
import test from 'ava'
import type { ClusterState } from '../../../operator/dataplane/state.ts'
import type { Condition } from '../../../operator/kube/objects.ts'
import type { Context } from '../../../operator/reconcilers/context.ts'
import { report } from '../../../operator/reconcilers/table/status.ts'
import type { Table } from '../../../operator/resources/table.ts'
import { poolOf } from '../../../operator/specs/pool.ts'
import { systemClock } from '../../../server/base/clock.ts'
import { silent } from '../../../server/base/logger.ts'
import { POOL_DEFAULTS, recordOf, tableOf } from './tables.ts'

test('ChangesDelayed follows the publishing lag and disappears when publishing ends, and ChangesMissed follows the status', async t => {
  let table = tableOf('orders')
  const problems: ClusterState['problems'] = []
  const condition = async (publishLagMs: number | undefined | 'silent'): Promise<Condition | undefined> => {
    const replicas = { wanted: 3, healthy: 3 }
    const shown = { name: 'orders', pool: 'p', partitions: 1, replicas, publishLagMs: Number(publishLagMs) }
    if (publishLagMs === undefined) delete (shown as { publishLagMs?: number }).publishLagMs
    const state: ClusterState = { nodes: [], tables: [shown], partitions: [], problems }
    const context = {
      ...{
        clock: systemClock,
        logger: silent,
        defaults: POOL_DEFAULTS,
        pauses: new Map(),
        adopted: new Map(),
        records: { tableArn: (name: string) => name },
      },
      isSilent: () => false,
      state: () => (publishLagMs === 'silent' ? Promise.reject(new Error('nobody answers')) : Promise.resolve(state)),
      api: { call: async () => ({ Table: {} }) },
      caches: { statefulSets: { get: () => undefined }, tables: { put: () => {} } },
      client: {
        applyStatus: async (_: unknown, written: Table) => (table = { ...table, status: written.status! }),
      },
    } as unknown as Context
    const pool = poolOf([table], 'shop', 'orders-storage', POOL_DEFAULTS)!
    const record = recordOf('orders')
    const work = {
      table,
      name: 'orders',
      key: 'orders',
      pool,
      record,
      tableId: record.id,
      synced: undefined,
      refused: [],
      regions: new Map(),
    }
    await report(work, context, undefined)
    return table.status!.conditions!.find(({ type }) => type === 'ChangesDelayed')
  }
  t.is(await condition(undefined), undefined)
  t.like(await condition(0), { status: 'False', reason: 'Published' })
  t.like(await condition(120_000), { status: 'True', reason: 'WaitingForNats', observedGeneration: 1 })
  // The condition keeps its value while no server answers.
  t.like(await condition('silent'), { status: 'True' })
  t.is(table.status!.conditions!.find(({ type }) => type === 'Ready')!.status, 'True')
  t.is(await condition(undefined), undefined)

  const missed = async (name: string) => {
    problems[0] = { reason: 'ChangesMissed', level: 'note', table: name, what: 'mine has a gap', doing: 'create it' }
    await condition(0)
    return table.status!.conditions!.find(({ type }) => type === 'ChangesMissed')
  }
  t.like(await missed('orders'), { status: 'True', message: 'mine has a gap; create it' })
  t.is(await missed('other'), undefined)
})

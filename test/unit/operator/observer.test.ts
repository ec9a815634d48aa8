/** The observer must report only what changed, because a pool can have a thousand tables. */
import test from 'ava'
import type { ClusterState } from '../../../operator/dataplane/state.ts'
import { type Changed, Observer } from '../../../operator/observer.ts'
import { silent } from '../../../server/base/logger.ts'
import { flushTasks, ManualClock } from '../../helpers/manual-clock.ts'

const node = (name: string, members: object = {}) => {
  return { name, zone: 'z1', pool: 'p', live: true, draining: false, replicas: 1, healthy: 1, empty: false, ...members }
}
const table = (name: string, healthy: number) => ({ name, pool: 'p', partitions: 1, replicas: { wanted: 3, healthy } })
const BASE: ClusterState = { nodes: [node('a'), node('b')], tables: [table('t', 3)], partitions: [], problems: [] }

/** Returns the changes reported for a state that follows `BASE`. */
async function toldOf(next: ClusterState): Promise<Changed | undefined> {
  let told: Changed | undefined
  const clock = new ManualClock()
  const states = [BASE, next]
  const api = { call: async () => ({}), mapping: async () => ({}), cluster: async () => states.shift() ?? next }
  const observer = new Observer(api, clock, silent, changed => {
    told = changed
  })
  observer.start()
  await flushTasks()
  told = undefined
  await clock.advance(5000)
  observer.stop()
  return told
}

test('an unchanged state reports nothing', async t => {
  t.is(await toldOf(structuredClone(BASE)), undefined)
})

test('a changed table is reported without its pool', async t => {
  t.deepEqual(await toldOf({ ...BASE, tables: [table('t', 2), table('u', 3)] }), {
    tables: ['t', 'u'],
    pools: [],
    zones: [],
  })
})

test('a changed pool is reported without its unaffected tables', async t => {
  const busy = { ...BASE, nodes: [node('a', { healthy: 0 }), node('b', { empty: true })] }
  t.deepEqual(await toldOf(busy), { tables: [], pools: ['p'], zones: [] })
  const away = { ...BASE, nodes: [node('a', { live: false }), node('b')] }
  t.deepEqual(await toldOf(away), { tables: [], pools: ['p'], zones: [] }, 'the zone has another one')
  const other = { ...BASE, nodes: [node('a', { zone: 'z2' }), node('b')] }
  t.deepEqual(await toldOf(other), { tables: [], pools: ['p'], zones: ['p'] })
})

test('a table whose logs are lost is reported, although its replicas have not changed', async t => {
  const problems = [{ level: 'down', what: '', doing: '', reason: 'LogLost', table: 't' }]
  t.deepEqual(await toldOf({ ...BASE, problems }), { tables: ['t'], pools: [], zones: [] })
})

const DEGRADED: ClusterState = { ...BASE, tables: [table('t', 2)] }

/** Starts an observer that gets these answers, and `BASE` before and after them. */
async function observing(...answers: (ClusterState | Promise<ClusterState>)[]) {
  const clock = new ManualClock()
  const told: string[] = []
  const states = [BASE, ...answers]
  const api = { call: async () => ({}), mapping: async () => ({}), cluster: async () => states.shift() ?? BASE }
  const observer = new Observer(api, clock, silent, ({ tables }) => told.push(...tables))
  observer.start()
  await clock.advance(1500)
  return { observer, clock, told }
}

test('the end of a state is reported although no poll has seen that state', async t => {
  const { observer, clock, told } = await observing(DEGRADED)
  t.is(await observer.state(), DEGRADED)
  told.length = 0
  await clock.advance(5000)
  t.deepEqual(told, ['t'])
})

test('a late answer is corrected by the next poll', async t => {
  const late = Promise.withResolvers<ClusterState>()
  const { observer, clock, told } = await observing(late.promise)
  const asked = observer.state()
  await clock.advance(5000)
  late.resolve(DEGRADED)
  t.is(await asked, DEGRADED)
  told.length = 0
  await clock.advance(5000)
  t.deepEqual(told, ['t'])
})

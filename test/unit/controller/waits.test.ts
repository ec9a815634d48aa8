/** The status names the operations that make no progress, with their causes. */
import test from 'ava'
import { systemRandom } from '../../../server/base/random.ts'
import { type Facts, waitsOf } from '../../../server/cluster/controller/waits.ts'
import { readProcessProblems } from '../../../server/cluster/state/health/process-problems.ts'
import { STALL_MS, Stalls } from '../../../server/cluster/state/health/stalls.ts'
import type { LeaderRecord } from '../../../server/cluster/state/records.ts'
import type { ReplicaReport } from '../../../server/cluster/state/reports/replica-reports.ts'
import type { Resharding, TableRecord } from '../../../server/data/model/table.ts'
import { LocalMetadata } from '../../../server/ports/metadata/local/local.ts'
import { ManualClock } from '../../helpers/manual-clock.ts'
import { globalIndex, table } from '../cluster/fixtures.ts'

type Led = Record<string, Partial<LeaderRecord> | null>

const slice = (id: string) => ({ id, from: 0, to: 1 })
const merge = (phase: Resharding['phase']) => ({
  resharding: { id: 'm', phase, parents: ['a', 'b'], children: [slice('child')], since: 0 },
})
const building = {
  globalIndexes: [globalIndex('g', { id: 'g', status: 'CREATING', backfilling: true, partitions: [slice('i')] })],
}

/** All partitions have an idle leader on the node n, unless `led` says otherwise. `report` is that of b. */
function factsOf(changes: Partial<TableRecord>, led: Led = {}, report: Partial<ReplicaReport> = {}): Facts {
  const idle = { node: 'n', epoch: 1, schemaVersion: 1, built: [] }
  return {
    tables: [table({ partitions: [slice('a'), slice('b')], ...changes })],
    partitions: [],
    leaders: id => (led[id] === null ? undefined : ({ ...idle, ...led[id] } as LeaderRecord)),
    reports: new Map([['n', new Map([['b', report as ReplicaReport]])]]),
  }
}

function observer() {
  const [metadata, clock] = [new LocalMetadata(':memory:', systemRandom), new ManualClock()]
  const stalls = new Stalls({ metadata, clock }, 'test')
  return async (afterMs: number, facts: Facts) => {
    await clock.advance(afterMs)
    await stalls.observe(waitsOf(facts))
    return (await readProcessProblems(metadata, clock.now())).map(({ reason, level }) => `${level} ${reason}`)
  }
}

test('each phase of a table names what it waits for', t => {
  const retired = [{ ...slice('old'), heirs: [], since: 0 }]
  const pointInTimeRecovery = { id: 'p', since: 0, days: 1 }
  const cases: [Partial<TableRecord>, Led, RegExp][] = [
    [{}, {}, /^$/],
    [{ status: 'CREATING' }, { b: null }, /^the creation of Table: b has no leader$/],
    [{ status: 'CREATING', filling: { kind: 'replica' } }, {}, /^$/],
    [{ status: 'UPDATING' }, { b: { schemaVersion: 0 } }, /^the update .* b on n has not adopted/],
    [{ status: 'UPDATING' }, {}, /the controller cannot commit/],
    [building, { i: null }, /i has no leader/],
    [building, { a: { built: ['g'] } }, /b on n has not sent all rows to the index g/],
    [{ status: 'DELETING' }, { a: { closed: true } }, /^the deletion .* b on n keeps the outcome of a transaction/],
    [merge('making'), { child: null }, /^the making phase of the merge .* child has no leader/],
    [merge('filling'), { a: { built: ['m'] } }, /b on n has not sent all rows to its successors/],
    [merge('sealing'), { a: { sealed: { position: 1 } } }, /b on n waits for the outcome of a transaction/],
    [{ retired }, { old: { closed: true } }, /^$/],
    [{ retired, pointInTimeRecovery }, { old: { closed: true } }, /^the retirement .* the archive/],
  ]
  for (const [changes, led, expected] of cases) {
    const waits = waitsOf(factsOf(changes, led))
    t.regex(waits.map(({ operation, cause }) => `${operation}: ${cause}`).join('\n'), expected)
  }
})

test('a move and a key rotation name what they wait for', t => {
  const causesOf = (move: object | undefined, report: object) => {
    const partition = { record: { id: 'b', move }, name: 'Table/2', leader: 'n', failures: new Map() }
    return waitsOf({ ...factsOf({}, {}, report), partitions: [partition as never] }).map(({ cause }) => cause)
  }
  t.deepEqual(causesOf({ joining: 'n' }, { state: 'stale' }), ['n has not caught up: its replica is stale'])
  t.deepEqual(causesOf({ leaving: 'n' }, {}), ['n has not transferred its leadership'])
  t.regex(causesOf(undefined, { encryption: { phase: 'log', keyId: 2 } })[0]!, /^its log keeps entries/)
  t.deepEqual(causesOf(undefined, { encryption: { phase: 'done', keyId: 2 } }), [])
})

test('a seal that lasts is an outage within seconds, until the switch', async t => {
  const observe = observer()
  t.deepEqual(await observe(0, factsOf(merge('sealing'))), [])
  t.deepEqual(await observe(5000, factsOf(merge('sealing'), { b: null })), ['down PartitionSealed'])
  t.deepEqual(await observe(0, factsOf({})), [])
})

test('a new controller removes the stalls that have ended meanwhile', async t => {
  const deps = { metadata: new LocalMetadata(':memory:', systemRandom), clock: new ManualClock() }
  const count = async () => (await readProcessProblems(deps.metadata, deps.clock.now())).length
  await new Stalls(deps, 'test').observe([{ operation: 'a merge', progress: 0, cause: 'none', limitMs: 0 }])
  t.is(await count(), 1)
  await new Stalls(deps, 'test').observe([])
  t.is(await count(), 0)
})

test('a long backfill is reported only while it stands still', async t => {
  const observe = observer()
  const at = (applied: number) => factsOf(building, {}, { applied, jobs: [{ job: 'index', runningMs: 1000 }] })
  for (const applied of [1, 2, 3]) t.deepEqual(await observe(STALL_MS, at(applied)), [])
  t.deepEqual(await observe(STALL_MS, at(3)), ['risk OperationStalled'])
  t.deepEqual(await observe(1, at(4)), [])
})

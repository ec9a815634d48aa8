/** The verdict blames a node, a link or a server. */
import test from 'ava'
import { HOLD_MS } from '../../../server/base/load/outliers.ts'
import { judge, resumed } from '../../../server/cluster/controller/impairments/verdict.ts'
import type { Symptom, SymptomsRecord } from '../../../server/cluster/state/health/symptoms.ts'

const POOLS = { a: 'default', b: 'default', c: 'default' }

const own = (node: string, sign: Symptom['sign'], ms = 1000): SymptomsRecord => ({ symptoms: [{ node, sign, ms }] })
/** The record of a server that cannot call these nodes. */
const server = (name: string, ...nodes: string[]): SymptomsRecord => ({
  server: name,
  symptoms: nodes.map(node => ({ node, sign: 'calls', ms: 2000 })),
})

class Controller {
  verdict = resumed([])
  pools: Record<string, string>
  #now = 0

  constructor(pools: Record<string, string> = POOLS) {
    this.pools = pools
  }

  after(ms: number, ...records: SymptomsRecord[]): string[] {
    for (const end = this.#now + ms; this.#now < end; this.#now += 500)
      this.verdict = judge(this.verdict, { pools: new Map(Object.entries(this.pools)), records, now: this.#now })
    return this.verdict.impairments.map(({ name, cause, state, servers = [] }) =>
      [name, cause, state, ...servers].join(' '),
    )
  }
}

const verdictOn = (...records: SymptomsRecord[]) => new Controller().after(5000, ...records)

test('a node is to blame only if no server can call it', t => {
  t.deepEqual(verdictOn(server('s', 'a'), server('t', 'a')), ['a calls marked'])
  t.deepEqual(verdictOn(server('s', 'a'), server('t', 'a'), server('u')), ['a link marked s t'])
})

test('a server that cannot call most nodes is to blame itself, unless no server can', t => {
  t.deepEqual(verdictOn(server('s', 'a', 'b'), server('t')), ['s isolation marked'])
  t.deepEqual(verdictOn(server('s', 'a', 'b'), server('t', 'a', 'b')), [])
  t.deepEqual(verdictOn(server('s', 'a', 'b', 'c')), [])
})

test('separated zones leave the leaderships to the third, and some nodes always remain', t => {
  t.deepEqual(verdictOn(server('s', 'b'), server('t', 'a')), ['a link marked t', 'b link marked s'])
  t.is(verdictOn(server('s', 'b'), server('t', 'a'), server('u', 'c')).length, 2)
})

test('two sick nodes of three get one mark, or none if they have the same symptom', t => {
  t.deepEqual(verdictOn(own('a', 'cpu'), own('b', 'log')), ['a cpu marked'])
  t.deepEqual(verdictOn(own('a', 'cpu'), own('b', 'cpu')), [])
  t.deepEqual(verdictOn(own('a', 'disk'), own('b', 'disk')), ['a disk tolerated', 'b disk tolerated'])
})

test('a node is not marked while its peers are nearly as slow', t => {
  t.deepEqual(verdictOn(own('a', 'cpu', 500), own('b', 'cpu', 126), own('c', 'cpu', 126)), [])
})

test('a symptom that the peers share is not named as the cause', t => {
  const crowded = [own('a', 'cpu', 500), own('b', 'cpu', 126), own('c', 'cpu', 126)]
  t.deepEqual(verdictOn(...crowded, server('s', 'a'), server('t', 'a')), ['a calls marked'])
})

test('the peers of a node are in its pool', t => {
  const controller = new Controller({ ...POOLS, d: 'default', x: 'slow', y: 'slow' })
  t.deepEqual(controller.after(5000, own('x', 'disk'), own('y', 'disk')), ['x disk tolerated', 'y disk tolerated'])
})

test('the cause is the first symptom in the chain, also when the others outlast it', t => {
  const controller = new Controller()
  const silent = [server('s', 'a'), server('t', 'a')]
  t.deepEqual(controller.after(5000, ...silent), ['a calls marked'])
  t.deepEqual(controller.after(1000, ...silent, own('a', 'cpu'), own('a', 'disk')), ['a disk marked'])
  t.deepEqual(controller.after(1000, ...silent), ['a disk marked'])
  t.deepEqual(controller.after(1000), ['a disk recovering'])
})

test('a mark outlasts an outage of its node, and a change of the controller', t => {
  const controller = new Controller()
  controller.after(5000, own('a', 'cpu'))
  controller.pools = { b: 'default', c: 'default' }
  t.deepEqual(controller.after(10_000), ['a cpu recovering'])
  controller.pools = POOLS
  controller.verdict = resumed(controller.verdict.impairments)
  t.deepEqual(controller.after(HOLD_MS.first), ['a cpu recovering'])
  t.deepEqual(controller.after(1000), [])
})

test('a node at its CPU limit is marked only if its peers have a higher one, or for another cause', t => {
  const limits = (...cores: number[]) => cores.map((cpuLimit, i) => ({ node: 'abc'[i], cpuLimit, symptoms: [] }))
  const busy = [own('a', 'cpu'), own('a', 'limit'), server('s', 'a')]
  t.deepEqual(verdictOn(...busy, ...limits(0.15, 0.15, 0.15)), [])
  t.deepEqual(verdictOn(...busy, ...limits(0.15, 1, 1)), ['a cpu marked'])
  t.deepEqual(verdictOn(...busy, ...limits(0.15)), ['a cpu marked'])
  t.deepEqual(verdictOn(...busy, own('a', 'disk'), ...limits(0.15, 0.15, 0.15)), ['a disk marked'])
})

test('a node that is starved long after another one is marked too', t => {
  const controller = new Controller()
  t.deepEqual(controller.after(30_000, own('a', 'cpu')), ['a cpu marked'])
  t.deepEqual(controller.after(5000, own('b', 'cpu')), ['b cpu marked'])
})

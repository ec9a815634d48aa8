/** Comparing replicas and finding their majority. */
import test from 'ava'
import { ReplicaComparison } from '../../../server/cluster/storage-node/scrub/compare.ts'
import { findMajority } from '../../../server/cluster/storage-node/scrub/majority.ts'
import { noOtherNodes } from '../../../server/engine/replica/node-client.ts'
import type { DigestAnswer, DigestQuestion } from '../../../server/engine/replica/storage/digest.ts'
import { clock } from '../replica/fakes.ts'

const said = (digests: string) => new Map([...digests].map((digest, i) => [`n${i}`, digest] as const))

test('a majority is more than half of all replicas, including silent ones', t => {
  const three = ['n0', 'n1', 'n2']
  t.deepEqual(findMajority(said('a'), three), { kind: 'alone' })
  t.deepEqual(findMajority(said('aa'), three), { kind: 'same' })
  t.deepEqual(findMajority(said('aaa'), three), { kind: 'same' })
  t.deepEqual(findMajority(said('baa'), three), { kind: 'decided', right: ['n1', 'n2'], wrong: ['n0'] })
  t.deepEqual(findMajority(said('aab'), three), { kind: 'decided', right: ['n0', 'n1'], wrong: ['n2'] })
  t.deepEqual(findMajority(said('ab'), three), { kind: 'undecided', differing: ['n0', 'n1'], allAnswered: false })
  t.deepEqual(findMajority(said('abc'), three), { kind: 'undecided', differing: three, allAnswered: true })
  t.deepEqual(findMajority(said('ab'), ['n0', 'n1']), { kind: 'undecided', differing: ['n0', 'n1'], allAnswered: true })
  t.deepEqual(findMajority(said('aabb'), [...three, 'n3']), {
    kind: 'undecided',
    differing: [...three, 'n3'],
    allAnswered: true,
  })
})

/** A replica that applies `pace` entries between one question and the next. */
class Applying {
  readonly asked: number[] = []
  readonly pace: number
  applied: number

  constructor(applied: number, pace: number) {
    this.applied = applied
    this.pace = pace
  }

  async digest({ position }: DigestQuestion): Promise<DigestAnswer> {
    this.asked.push(position)
    this.applied += this.pace
    if (position < this.applied) return { kind: 'passed', applied: this.applied }
    if (this.pace === 0 && position > this.applied) return { kind: 'behind', applied: this.applied }
    this.applied = position
    return { kind: 'rows', digest: `as of ${position}`, bytes: 1 }
  }
}

function comparing(own: Applying, other: Applying) {
  const nodeClient = {
    ...noOtherNodes,
    digest: async (_: string, __: string, question: DigestQuestion) => other.digest(question),
  }
  return new ReplicaComparison({ node: 'n0', nodeClient, clock, digest: async (_, question) => own.digest(question) })
}

test('under load, replicas agree on a position that none has passed', async t => {
  const [own, other] = [new Applying(100, 7), new Applying(130, 9)]
  const all = comparing(own, other)
  for (let i = 0; i < 5; i++) {
    const { position, rows } = await all.compare('p', ['n0', 'n1'], () => own.applied, {})
    t.deepEqual([...rows.keys()].sort(), ['n0', 'n1'])
    t.deepEqual(new Set([...rows.values()].map(({ digest }) => digest)), new Set([`as of ${position}`]))
  }
  t.true(own.asked.length < 15, `${own.asked}`)
})

test('without writes, replicas agree on the last position', async t => {
  const [own, other] = [new Applying(100, 7), new Applying(130, 9)]
  const all = comparing(own, other)
  await all.compare('p', ['n0', 'n1'], () => own.applied, {})
  const quiet = new Applying(own.applied, 0)
  const { rows } = await comparing(quiet, new Applying(own.applied, 0)).compare(
    'p',
    ['n0', 'n1'],
    () => quiet.applied,
    {},
  )
  t.is(rows.size, 2)
})

test('a replica that misses the position or is unreachable is left out', async t => {
  const own = new Applying(100, 0)
  for (const other of [new Applying(90, 0), new Applying(1000, 0)]) {
    const { rows } = await comparing(own, other).compare('p', ['n0', 'n1'], () => 100, {})
    t.false(rows.has('n1') && rows.has('n0'))
  }
  const alone = new ReplicaComparison({
    node: 'n0',
    nodeClient: noOtherNodes,
    clock,
    digest: async (_, question) => own.digest(question),
  })
  const { rows } = await alone.compare('p', ['n0', 'n1'], () => own.applied, {})
  t.deepEqual([...rows.keys()], ['n0'])
})

/** The policy marks few members, and only those that stand out for a while. */
import test from 'ava'
import {
  type Cases,
  CONFIRM_MS,
  HOLD_MS,
  outliersOf,
  RELAPSE_MS,
  review,
  roomAmong,
} from '../../../server/base/load/outliers.ts'
import fc from '../../helpers/fast-check.ts'

const LIMIT_MS = 500

const waitsOf = (waits: number[]) => new Map(waits.map((ms, i) => [`m${i}`, ms]))

class Group {
  cases: Cases = new Map()
  now = 0

  /** Examines the members once a second, and returns the marked ones. */
  pass(ms: number, ...all: number[]): string[] {
    const waits = waitsOf(all)
    const ailing = new Set([...waits].flatMap(([name, wait]) => (wait >= LIMIT_MS ? name : [])))
    const outliers = new Set(outliersOf(waits, LIMIT_MS))
    for (const end = this.now + ms; this.now < end; this.now += 1000)
      this.cases = review(this.cases, { ailing, outliers, room: roomAmong(waits.size), now: this.now })
    return [...this.cases].flatMap(([name, { isMarked }]) => (isMarked ? name : []))
  }
}

test('an outlier is slow in itself, and much slower than most of its peers', t => {
  const of = (...waits: number[]) => outliersOf(waitsOf(waits), LIMIT_MS)
  t.deepEqual(of(0, 500, 0), ['m1'])
  t.deepEqual(of(0, 499, 0), [])
  t.deepEqual(of(300, 1000, 300), [])
  t.deepEqual(of(0, 2000, 2000), [])
  t.deepEqual(of(500, 2000, 500), ['m1'])
  t.deepEqual(of(0, 0, 0, 0, 900, 900), ['m4', 'm5'])
  t.deepEqual(of(9000), [])
  t.deepEqual(of(), [])
})

test('a member that stands out only briefly is forgotten', t => {
  const group = new Group()
  for (let i = 0; i < 10; i++) t.deepEqual([group.pass(CONFIRM_MS, 900, 0, 0), group.pass(1000, 0, 0, 0)], [[], []])
  t.is(group.cases.size, 0)
})

test('the hold doubles with each relapse up to a limit, and is short again after a long time', t => {
  const group = new Group()
  const holdMs = () => {
    t.deepEqual(group.pass(5000, 900, 0, 0), ['m0'])
    const wellAt = group.now
    while (group.pass(1000, 0, 0, 0).length > 0);
    return group.now - wellAt - 1000
  }
  t.deepEqual(
    Array.from({ length: 7 }, () => holdMs() / HOLD_MS.first),
    [1, 2, 4, 8, 16, 32, 32],
  )
  group.pass(RELAPSE_MS, 0, 0, 0)
  t.is(group.cases.size, 0)
  t.is(holdMs(), HOLD_MS.first)
})

test('a mark stays while its member is slow, even if the others become slow too', t => {
  const group = new Group()
  group.pass(5000, 900, 0, 0)
  t.deepEqual(group.pass(10 * HOLD_MS.first, 900, 900, 900), ['m0'])
})

test('a member that recovers gives its mark to one that is sick', t => {
  const group = new Group()
  group.pass(5000, 900, 0, 0)
  t.deepEqual(group.pass(5000, 0, 900, 0), ['m1'])
})

test('a majority is never marked, nor a member that has never been slow', t => {
  const anyPhase = fc.record({
    seconds: fc.integer({ min: 1, max: 40 }),
    waits: fc.array(fc.constantFrom(0, 0, 200, 600, 5000), { minLength: 7, maxLength: 7 }),
  })
  fc.assert(
    fc.property(fc.integer({ min: 1, max: 7 }), fc.array(anyPhase, { minLength: 1 }), (size, phases) => {
      const [group, slow] = [new Group(), new Set<string>()]
      for (const { seconds, waits } of phases) {
        for (const [name, ms] of waitsOf(waits)) if (ms >= LIMIT_MS) slow.add(name)
        const marked = group.pass(1000 * seconds, ...waits.slice(0, size))
        t.true(marked.length <= size / 2 && marked.every(name => slow.has(name)))
      }
    }),
  )
})

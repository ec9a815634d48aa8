/** The spans that ranges skip, and those in which they leave the request thread. */
import test from 'ava'
import { randomOf } from '../../../scripts/harness/random.ts'
import type { Change, Span } from '../../../server/engine/store/engines/engine.ts'
import { Gaps, type Watch } from '../../../server/engine/store/engines/rocksdb/gaps.ts'
import { SlowReads } from '../../../server/engine/store/engines/rocksdb/slow-reads.ts'
import { SlowSpans } from '../../../server/engine/store/engines/rocksdb/slow-spans.ts'

const VALUE = Buffer.of(1)
const keyOf = (number: number) => `k${String(number).padStart(6, '0')}`
const shown = (spans: Span[]) => spans.map(({ from, to }) => `${from}-${to}`).join(' ')
const deletes = (count: number, keyOf: (at: number) => string) =>
  Array.from({ length: count }, (_, at): Change => [keyOf(at), null])

test('a range skips gaps in both directions, and touching gaps become one', t => {
  const gaps = new Gaps(() => {})
  for (const [from, to] of ['bc', 'fg', 'cd']) gaps.add({ from: from!, to: to!, ms: 1 })
  t.is(shown(gaps.partsOf({ from: 'a', to: 'z' })), 'a-b d-f g-z')
  t.is(shown(gaps.partsOf({ from: 'bb', to: 'ff', reverse: true })), 'd-f')
  t.is(shown(gaps.partsOf({ from: 'a', to: 'g', reverse: true })), 'd-f a-b')
  t.deepEqual(gaps.partsOf({ from: 'b', to: 'd' }), [])
})

test('a new row leaves the side of a gap at which reads enter, and reports the other', t => {
  for (const [reverse, parts, lost] of [
    [false, 'a-b c-z', 'c\0-e'],
    [true, 'a-c\0 e-z', 'b-c'],
  ] as const) {
    const reported: Span[] = []
    const gaps = new Gaps(gap => reported.push(gap))
    gaps.add({ from: 'b', to: 'e', reverse, ms: 1 })
    gaps.committing([['c', VALUE]])
    t.deepEqual([shown(gaps.partsOf({ from: 'a', to: 'z' })), shown(reported)], [parts, lost])
  }
})

test('no gap hides a row, in whatever order commits and the reads of threads begin, take effect and end', t => {
  let skipped = 0
  for (let seed = 0; seed < 200; seed++) {
    const random = randomOf(seed, 1)
    const [gaps, rows] = [new Gaps(() => {}), new Set<string>()]
    const anyKey = () => keyOf(random.below(30))
    const emptySpan = () => {
      const from = anyKey()
      const to = [...rows].sort().find(key => key >= from) ?? 'z'
      return from < to ? { from, to, reverse: random.chance(0.5), ms: 1 } : undefined
    }
    let commit: { changes: Change[]; isVisible: boolean } | undefined
    const reads: { watch: Watch; hasRun: boolean; found?: ReturnType<typeof emptySpan> }[] = []
    for (let step = 0; step < 300; step++) {
      const action = random.pick(['commit', 'commit', 'direct', 'begin', 'thread', 'thread'] as const)
      if (action === 'commit' && !commit) {
        commit = {
          changes: [anyKey(), anyKey()].map(key => [key, random.chance(0.3) ? VALUE : null]),
          isVisible: false,
        }
        gaps.committing(commit.changes)
      } else if (action === 'commit' && !commit!.isVisible) {
        for (const [key, value] of commit!.changes) value ? rows.add(key) : rows.delete(key)
        commit!.isVisible = true
      } else if (action === 'commit') {
        gaps.committed()
        commit = undefined
      }
      const found = action === 'direct' && emptySpan()
      if (found) gaps.add(found)
      if (action === 'begin') reads.push({ watch: gaps.watch(), hasRun: false })
      const read = action === 'thread' && reads.length > 0 && random.pick(reads)
      if (read && !read.hasRun) Object.assign(read, { hasRun: true, found: emptySpan() })
      else if (read) {
        reads.splice(reads.indexOf(read), 1)
        gaps.unwatch(read.watch)
        if (read.found) gaps.add(read.found, read.watch)
      }
      const parts = gaps.partsOf({ from: 'a', to: 'z', reverse: random.chance(0.5) })
      const hidden = [...rows].filter(key => !parts.some(({ from, to }) => key >= from && key < to))
      if (hidden.length > 0) return t.fail(`seed ${seed} hides ${hidden}`)
      skipped += parts.length - 1
    }
  }
  t.true(skipped > 10_000)
})

test('the gaps take bounded memory, and the cheapest are forgotten', t => {
  const gaps = new Gaps(() => {})
  const gapOf = (at: number, ms: number) => ({ from: keyOf(2 * at).padEnd(2000), to: keyOf(2 * at + 1), ms })
  gaps.add(gapOf(0, 50))
  for (let at = 1; at < 500; at++) gaps.add(gapOf(at, 1))
  const isKnown = (at: number) => gaps.partsOf(gapOf(at, 0)).length === 0
  t.true(isKnown(0))
  t.true(Array.from({ length: 500 }, (_, at) => at).filter(isKnown).length < 70)
})

test('a span is hot after a very slow range or two slow ones, and cools down with fast ones', t => {
  const spans = new SlowSpans()
  const [queue, other] = [
    { from: 'b', to: 'c' },
    { from: 'c', to: 'd' },
  ]
  const isHotAfter = (...wastedMs: number[]) => {
    for (const ms of wastedMs) spans.observe(queue, ms)
    return spans.isHot(queue)
  }
  t.false(isHotAfter(2, 0, 0, 2, 0, 0), 'pauses of the thread')
  t.is(spans.worst!.wastedMs, 0)
  t.true(isHotAfter(2, 2))
  t.false(spans.isHot(other))
  t.false(isHotAfter(0, 0))
  t.true(isHotAfter(30, 0, 0, 0))
  t.like(spans.worst, { ...queue, wastedMs: 32 })
  spans.settled(spans.worst!)
  t.deepEqual([spans.worst, spans.isHot(queue)], [undefined, false])
})

test('many deletes under one partition key make its span hot, even among those of other keys', t => {
  const spans = new SlowSpans()
  for (let commit = 0; commit < 100; commit++) {
    spans.countDeletes(deletes(100, at => `iQUEU${commit} ${at}`))
    spans.countDeletes(deletes(150, at => `i${(commit * 150 + at).toString(36).padEnd(4)}`))
  }
  t.true(spans.isHot({ from: 'iQUEU', to: 'iQUEV' }))
  t.false(spans.isHot({ from: 'ia', to: 'iz' }))
  t.true(spans.hasManyDeletes)
  t.is(spans.worst!.wastedMs, 2)
})

test('a database is cold when ranges waste time one after the other, without any I/O', t => {
  const reads = new SlowReads(() => 0)
  for (const ms of [30, 0, 30, 0]) reads.observe(ms, ms)
  t.false(reads.isCold)
  for (const ms of [15, 15, 15]) reads.observe(ms, ms)
  t.true(reads.isCold)
})

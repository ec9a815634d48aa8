/** The choice of parts by `npm run release-check -- --oldest`, and the size of the release check. */
import test from 'ava'
import { LONG_RUNS } from '../../../scripts/release-check/long-runs.ts'
import { type Candidate, fitting } from '../../../scripts/release-check/oldest.ts'
import type { Pass } from '../../../scripts/release-check/records.ts'

const dateOf = (day: number): string => new Date(Date.UTC(2027, 0, day)).toISOString()
const passOn = (day: number): Pass => ({ files: 'f', date: dateOf(day), seconds: 0 })

/** Plays a run in which each part takes `slowness` times as long as expected. */
function choose(candidates: Candidate[], seconds: number, slowness = 1): string[] {
  const chosen: string[] = []
  let elapsed = 0
  for (const part of fitting(candidates, seconds, () => elapsed)) {
    chosen.push(part)
    elapsed += slowness * candidates.find(candidate => candidate.part === part)!.seconds
  }
  return chosen
}

test('parts that have never passed come first, and then the oldest passes', t => {
  const candidates: Candidate[] = [
    { part: 'recent', seconds: 10, run: passOn(5) },
    { part: 'old', seconds: 10, run: passOn(1) },
    { part: 'failed', seconds: 10, run: { failed: true, date: dateOf(9) } },
    { part: 'new', seconds: 10, run: undefined },
  ]
  t.deepEqual(choose(candidates, 40), ['new', 'failed', 'old', 'recent'])
  t.deepEqual(choose(candidates, 39), ['new', 'failed', 'old'])
  t.deepEqual(choose(candidates, 40, 2), ['new', 'failed'])
})

test('a part that does not fit leaves its time to shorter ones, and is the first of the next run', t => {
  const candidates = [5, 30, 5, 5].map((seconds, i): Candidate => ({ part: `${i}`, seconds, run: passOn(i + 1) }))
  const runs = [10, 11].map(day => {
    const chosen = choose(candidates, 30)
    for (const candidate of candidates) if (chosen.includes(candidate.part)) candidate.run = passOn(day)
    return chosen
  })
  t.deepEqual(runs, [['0', '2', '3'], ['1']])
})

test('the campaigns and seeds are expected to take at most 150 minutes, and none more than 25', t => {
  const minutes = Object.values(LONG_RUNS).map(([, minutes]) => minutes)
  t.true(minutes.reduce((sum, one) => sum + one) <= 150)
  t.true(Math.max(...minutes) <= 25)
})

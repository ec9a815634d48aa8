/** The report's tables state the rounds correctly, and the pages have a place for them. */
import test from 'ava'
import { halfIdleRate, type Plan, type Result, type Round } from '../../bench/performance-page/measurements.ts'
import { withFigures } from '../../bench/performance-page/pages.ts'
import { clusterSection } from '../../bench/performance-page/sections.ts'
import { textOf } from '../helpers/manual.ts'

const PLAN: Plan = {
  dataset: { items: 1000, bytes: 1000, perKey: 20, order: 'random' },
  rounds: 3,
  seconds: 1,
  postgresVersion: '15',
}

function roundOf(perSecond: number, errors = {}): Round {
  return { speeds: { PutItem: { perSecond, p50: 1, p99: 2, max: 3, errors } } }
}

const AT_RATE: Result = {
  name: 'mixed',
  traffic: { mix: { PutItem: 20 }, connections: 1, rate: 340 },
  rounds: [[0.4, 0.52, 0.6].map(idle => ({ ...roundOf(68), idle })), [roundOf(68)]],
}

test('the rate that leaves the cores half idle is found, and stated', async t => {
  for (const half of [120, 700, 9000]) {
    const found = await halfIdleRate(async rate => 1 - 0.5 * Math.sqrt(rate / half))
    t.true(Math.abs(found / half - 1) < 0.1, `${found} for ${half}`)
  }
  const full = { ...AT_RATE, traffic: { mix: {}, connections: 1 } }
  t.regex(clusterSection([full, AT_RATE], PLAN).text, /^At 340 requests per second, .* cores 52 % idle\./m)
})

test('a row has medians, ranges, and ratios within each round, and failures are named', t => {
  const own = [roundOf(1000), roundOf(3000, { 'status 500': 7 }), roundOf(2000)]
  const peer = [roundOf(10_000), roundOf(6000), roundOf(5000)]
  const result: Result = { name: 'Put', traffic: { mix: { PutItem: 100 }, connections: 1 }, rounds: [own, peer] }
  const { text } = clusterSection([result, AT_RATE], PLAN)
  t.true(
    text.replaceAll(/ +/g, ' ').includes('| Put | 2,000 (1,000–3,000) | 6,000 (5,000–10,000) | 0.4 (0.1–0.5) |'),
    text,
  )
  t.true(text.includes('Tavola failed 7 requests of the load "Put".'), text)
})

test('new figures replace only their own section', t => {
  const sections = { 'docs/reference/performance.md': ['cluster', 'process', 'uncached'] }
  for (const [page, names] of Object.entries(sections)) {
    let text = textOf(page)
    for (const name of names) text = withFigures(withFigures(text, name, 'OUTDATED'), name, `NEW ${name}`)
    t.false(text.includes('OUTDATED'))
    t.deepEqual(
      text.match(/^NEW .*/gm),
      names.map(name => `NEW ${name}`),
    )
    t.deepEqual(text.match(/^#.*/gm), textOf(page).match(/^#.*/gm))
  }
})

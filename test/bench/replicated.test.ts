import test from 'ava'
import { generateCalls } from '../../bench/replicated/calls.ts'
import { type Result, verdictsOf } from '../../bench/replicated/report.ts'
import type { Turn } from '../../bench/replicated/turn.ts'

function resultOf(load: string, contestant: string, figures: number[], more: Partial<Turn> = {}): Result {
  const turns = figures.map((figure): Turn => {
    const speed = { perSecond: figure, p50: 1, p99: figure, max: figure, errors: {} }
    const speeds = load === 'put' ? { PutItem: speed } : { PutItem: speed, 'consistent GetItem': speed }
    return { speeds, seconds: 1, cpu: {}, ...more }
  })
  return { load, contestant, turns }
}

function textsOf(results: Result[]): string[] {
  return verdictsOf(results).map(({ row, target, value, isMet }) => `${row}, ${target}: ${value} ${isMet}`)
}

test('rates are compared within each round with the peers that ran', t => {
  const results = [
    resultOf('put', 'tavola', [100, 200, 400]),
    resultOf('put', 'postgres', [200, 400, 100]),
    resultOf('put', 'tavola 48', [90, 180, 100]),
  ]
  t.deepEqual(textsOf(results), [
    'put, at least 0.6 times the rate of postgres: 0.5 false',
    'put, at least 0.8 times the rate of tavola: 0.9 true',
  ])
})

test('the p99 during a job is compared with that without it, and an unfinished job meets no target', t => {
  const results = [
    resultOf('mixed', 'tavola', [5]),
    resultOf('backup', 'tavola', [5], { isJobFinished: false }),
    resultOf('split', 'tavola', [15], { isJobFinished: true }),
  ]
  const ofWrites = textsOf(results).filter(text => text.includes('PutItem'))
  t.deepEqual(ofWrites, [
    'mixed, PutItem p99 under 20 ms: 5 true',
    'backup, PutItem p99 under 40 ms: 5 false',
    'backup, PutItem p99 at most 2 times that of mixed: 1 false',
    'split, PutItem p99 under 40 ms: 15 true',
    'split, PutItem p99 at most 2 times that of mixed: 3 false',
  ])
})

test('an index is judged by its items per second, which an unfinished one lacks', t => {
  const verdict = (more: Partial<Turn>) => textsOf([resultOf('index', 'tavola', [5], more)]).at(-1)
  t.is(verdict({ isJobFinished: true, itemsPerSecond: 3500 }), 'index, at least 3000 items per second: 3500 true')
  t.is(verdict({ isJobFinished: false }), 'index, at least 3000 items per second: 0 false')
})

test('each connection has one call at a time, and a rejected call counts as an error', async t => {
  const answers: PromiseWithResolvers<void>[] = []
  const call = () => {
    answers.push(Promise.withResolvers())
    return answers.at(-1)!.promise
  }
  const stop = generateCalls({ mix: { PutItem: 100 }, connections: 2 }, call, ({ message }) => message)
  t.is(answers.length, 2)
  answers[0]!.reject(new Error('conflict'))
  await answers[0]!.promise.catch(() => {})
  t.is(answers.length, 3)
  const stopped = stop()
  for (const { resolve } of answers) resolve()
  const errors = (await stopped).map(({ error }) => error)
  t.deepEqual(errors, ['conflict', undefined, undefined])
})

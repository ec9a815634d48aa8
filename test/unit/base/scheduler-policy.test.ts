/** The policy runs against a seeded model of a machine, in steps of one millisecond. */
import test from 'ava'
import { randomOf } from '../../../scripts/harness/random.ts'
import {
  BUDGET_CORES,
  type Candidate,
  FULL_PAGE,
  nextBudget,
  Policy,
  SMALL_PAGE,
} from '../../../server/base/scheduler/policy.ts'

type ModelJob = Candidate & { workMs: number }

const job = (name: string, more: Partial<ModelJob> = {}): ModelJob => ({
  name,
  priority: 'normal',
  isUrgent: false,
  workMs: 8,
  ...more,
})

const RUN_MS = 20_000

class Machine {
  readonly #policy = new Policy()
  readonly #random: ReturnType<typeof randomOf>
  #now = 0
  #cores = BUDGET_CORES.usual

  constructor(seed = 1) {
    this.#random = randomOf(seed, 0)
  }

  /** Requests wait when the jobs use more than the `spare` cores. Returns the cores that each job has used. */
  run(given: ModelJob[], spare: number, hasRequests = true) {
    let jobs = given
    const cores: Record<string, number> = Object.fromEntries(jobs.map(({ name }) => [name, 0]))
    const pages = new Set<unknown>()
    let [used, wakeAt] = [0, 0]
    for (const end = this.#now + RUN_MS; this.#now < end; this.#now++) {
      used *= 0.99
      const waitMs = this.#random.chance((used - spare) / used) ? 10 * this.#random.next() : 0
      if (this.#now % 10 === 0) this.#cores = nextBudget(this.#cores, waitMs, hasRequests)
      if (this.#now < wakeAt) continue
      const load = { now: this.#now, cores: this.#cores, hasRequests }
      const decision = this.#policy.decide(load, jobs)
      if (decision.kind === 'wait') {
        wakeAt = this.#now + decision.ms
        continue
      }
      const { candidate, page } = decision
      this.#policy.charge(load, candidate, candidate.workMs)
      jobs = [...jobs.filter(other => other !== candidate), candidate]
      pages.add(page)
      used += candidate.workMs / 100
      cores[candidate.name]! += candidate.workMs / RUN_MS
    }
    return { cores, pages: [...pages], total: Object.values(cores).reduce((sum, each) => sum + each) }
  }
}

const near = (value: number, expected: number) => Math.abs(value / expected - 1) < 0.15

test('without requests, jobs are not limited and get full pages', t => {
  const { total, pages } = new Machine().run([job('a')], 0, false)
  t.true(total > BUDGET_CORES.most, `${total}`)
  t.deepEqual(pages, [FULL_PAGE])
})

test('beside requests, all jobs together find the spare cores of any machine', t => {
  for (const [seed, spare] of [0.4, 0.7, 1, 1.5, 2].entries())
    for (const jobs of [[job('a')], [job('a'), job('b', { workMs: 3 }), job('c', { workMs: 15 })]]) {
      const { total, pages } = new Machine(seed).run(jobs, spare)
      t.true(near(total, spare), `${total} of ${spare}`)
      t.deepEqual(pages, [SMALL_PAGE])
    }
})

test('in a flood, jobs divide the least budget by weight, whatever their steps cost', t => {
  const jobs = [job('a', { priority: 'high' }), job('b', { workMs: 40 }), job('c', { priority: 'low' })]
  const { cores, total } = new Machine().run(jobs, 0)
  t.true(near(total, BUDGET_CORES.least), `${total}`)
  t.true(near(cores.a!, 4 * cores.c!) && near(cores.b!, 2 * cores.c!), JSON.stringify(cores))
})

test('jobs keep the usual budget while requests wait only briefly, and return to it after a crowd', t => {
  const after = (cores: number, waitMs: number) =>
    Array.from({ length: 1000 }).reduce((last: number) => nextBudget(last, waitMs, true), cores)
  t.is(after(BUDGET_CORES.most, 1), BUDGET_CORES.usual)
  t.is(after(BUDGET_CORES.usual, 7), BUDGET_CORES.least)
  t.is(after(BUDGET_CORES.least, 1), BUDGET_CORES.usual)
})

test('three nodes of one machine together take only the cores that requests leave', t => {
  // A job costs the machine more than it is charged, because followers and NATS handle its rows too.
  const [spare, costPerCore] = [0.4, 1.5]
  let budgets = [0.2, 0.2, 2]
  let backlogMs = 0
  for (let tick = 0; tick < 3000; tick++) {
    const used = costPerCore * budgets.reduce((sum, cores) => sum + cores)
    backlogMs = Math.max(0, backlogMs + 10 * (used - spare))
    budgets = budgets.map(cores => nextBudget(cores, Math.min(10, backlogMs), true))
  }
  t.true(backlogMs < 25, `${backlogMs} ms`)
  t.true(Math.min(...budgets) > BUDGET_CORES.least, `${budgets}`)
})

test('an urgent job does not yield, and leaves the others their budget', t => {
  const { cores } = new Machine().run([job('a', { isUrgent: true }), job('b', { priority: 'low' })], 0)
  t.true(cores.a! > BUDGET_CORES.most && near(cores.b!, BUDGET_CORES.least), JSON.stringify(cores))
})

test('a long compaction delays only its own job', t => {
  const { cores } = new Machine().run([job('a', { workMs: 60_000 }), job('b')], 0)
  t.true(near(cores.b!, BUDGET_CORES.least / 2), JSON.stringify(cores))
})

test('neither an absent job nor an idle machine saves up steps', t => {
  const machine = new Machine()
  machine.run([job('a', { workMs: 0 })], 1)
  const { cores, total } = machine.run([job('a'), job('b')], 0)
  // The budget takes a moment to fall, which adds about 200 ms of work.
  t.true(near(cores.a!, cores.b!) && (total - BUDGET_CORES.least) * RUN_MS < 300, JSON.stringify(cores))
})

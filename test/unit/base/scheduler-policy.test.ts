/** The policy runs against a model of a thread, in steps of one millisecond. */
import test from 'ava'
import { type Candidate, FULL_PAGE, Policy, SMALL_PAGE } from '../../../server/base/scheduler/policy.ts'

const job = (name: string, priority: Candidate['priority'] = 'normal', isUrgent = false) => ({
  name,
  priority,
  isUrgent,
})

class Thread {
  readonly #policy = new Policy()
  #now = 0
  #busyMs = 0

  /** Runs for ten seconds. Other work arrives for the part `foreground` of the time, and a step causes `stepMs` of work. */
  run(jobs: Candidate[], { foreground = 0, hasRequests = true, stepMs = 4 } = {}) {
    const steps: Record<string, number> = Object.fromEntries(jobs.map(({ name }) => [name, 0]))
    const pages = new Set<unknown>()
    let [owedMs, jobMs, wakeAt] = [0, 0, 0]
    for (const end = this.#now + 10_000; this.#now < end; this.#now++) {
      if (owedMs === 0 && this.#now >= wakeAt) {
        const decision = this.#policy.decide({ now: this.#now, busyMs: this.#busyMs, hasRequests }, jobs)
        if (decision.kind === 'wait') wakeAt = this.#now + decision.ms
        else {
          steps[decision.candidate.name]! += 1
          if (this.#now > end - 5000) pages.add(decision.page)
          owedMs = stepMs
        }
      }
      const workedMs = Math.min(1, owedMs)
      owedMs -= workedMs
      jobMs += workedMs
      this.#busyMs += Math.min(1, workedMs + foreground)
    }
    return { steps, pages: [...pages], share: jobMs / 10_000 }
  }
}

const near = (value: number, expected: number) => Math.abs(value / expected - 1) < 0.05

test('an idle thread is used with full pages', t => {
  const { share, pages } = new Thread().run([job('a')], { hasRequests: false })
  t.true(share > 0.94, `${share}`)
  t.deepEqual(pages, [FULL_PAGE])
})

test('beside requests, all jobs together keep to one budget, whatever a step costs', t => {
  for (const stepMs of [1, 4, 15])
    for (const jobs of [[job('a')], [job('a'), job('b'), job('c')]]) {
      const { share, pages } = new Thread().run(jobs, { foreground: 0.2, stepMs })
      t.true(near(share + 0.2 * (1 - share), 0.6), `${share} with steps of ${stepMs} ms`)
      t.deepEqual(pages, [SMALL_PAGE])
    }
})

test('a saturated thread takes 25 small steps per second, also if no client causes the load', t => {
  for (const hasRequests of [true, false]) {
    const { steps, pages } = new Thread().run([job('a')], { foreground: 1, hasRequests })
    t.true(near(steps.a!, 250), `${steps.a}`)
    t.deepEqual(pages, [SMALL_PAGE])
  }
})

test('steps are shared by weight, so the lowest priority does not starve', t => {
  const { steps } = new Thread().run([job('a', 'high'), job('b'), job('c', 'low')], { foreground: 1 })
  t.true(near(steps.a!, 4 * steps.c!) && near(steps.b!, 2 * steps.c!), JSON.stringify(steps))
})

test('costly steps are rarer on a saturated thread, and do not take the share of other jobs', t => {
  const costly = { ...job('a'), cost: 5 }
  t.true(near(new Thread().run([costly], { foreground: 1 }).steps.a!, 50))
  const { steps } = new Thread().run([costly, job('b')], { foreground: 1 })
  t.true(near(steps.b!, 5 * steps.a!), JSON.stringify(steps))
})

test('an urgent job hardly yields, and leaves steps to the others', t => {
  const { steps } = new Thread().run([job('a', 'normal', true), job('b', 'low')], { foreground: 1 })
  t.true(steps.a! > 1500 && near(steps.a!, 16 * steps.b!), JSON.stringify(steps))
  t.deepEqual(new Thread().run([job('a', 'normal', true)], { foreground: 1 }).pages, [FULL_PAGE])
})

test('neither an absent job nor an idle thread saves up steps', t => {
  const thread = new Thread()
  thread.run([job('a')], { stepMs: 0 })
  const { steps } = thread.run([job('a'), job('b')], { foreground: 1 })
  t.true(near(steps.a!, steps.b!) && steps.a! < 135, JSON.stringify(steps))
})

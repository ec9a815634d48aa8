/** A job that reads a whole partition yields to requests, and still finishes. */
import test from 'ava'
import { BUDGET_CORES, Policy, ROW_MS } from '../../../server/base/scheduler/policy.ts'
import { BACKFILL_PAGES } from '../../../server/engine/replica/backfill/backfill.ts'
import { GrowthRace } from '../../../server/engine/replica/backfill/growth-race.ts'
import { ROW_COST } from '../../../server/engine/replica/indexes/index-build.ts'
import { LoadSampler } from '../../../server/engine/replica/load/load-sample.ts'
import { RecentRequests } from '../../../server/engine/replica/load/recent-requests.ts'
import { ManualClock } from '../../helpers/manual-clock.ts'

const FIRST_ITEMS = 100_000

/** Runs a backfill on a saturated thread, and returns the partition's final items and the share of urgent steps. */
function backfill(newItemsPerMs: number) {
  const size = { items: FIRST_ITEMS, bytes: 0 }
  const race = new GrowthRace(() => size)
  const policy = new Policy()
  let [steps, urgent] = [0, 0]
  for (let [now, done] = [0, 0]; done < 1 && size.items < 10 * FIRST_ITEMS; now++) {
    size.items = FIRST_ITEMS + newItemsPerMs * now
    const candidate = { name: 'a', priority: 'high', isUrgent: race.isBehind } as const
    const load = { now, cores: BUDGET_CORES.least, hasRequests: true }
    const decision = policy.decide(load, [candidate])
    if (decision.kind === 'wait') continue
    const items = BACKFILL_PAGES * decision.page.limit
    policy.charge(load, candidate, ROW_COST * ROW_MS * items)
    steps += 1
    urgent += Number(candidate.isUrgent)
    // New keys are random, so the cursor advances by a page's share of all items.
    done += items / size.items
    race.note({ items, bytes: 0 })
  }
  return { items: size.items, urgentShare: urgent / steps }
}

test('a backfill overtakes a partition that grows a hundred times as fast as its lowest rate', t => {
  const { items } = backfill(12)
  t.true(items < 1.7 * FIRST_ITEMS, `${items} items`)
})

test('a backfill is not urgent while its partition grows at an eighth of that rate', t => {
  t.is(backfill(0.015).urgentShare, 0)
})

test('large new items count by their bytes, and an earlier lead does not excuse them', t => {
  const size = { items: 0, bytes: 0 }
  const race = new GrowthRace(() => size)
  for (let i = 0; i < 1000; i++) race.note({ items: 100, bytes: 100_000 })
  Object.assign(size, { items: 5, bytes: 2_000_000 })
  race.note({ items: 100, bytes: 100_000 })
  t.true(race.isBehind)
})

test('rows from other partitions are load, but not requests', t => {
  const requests = new RecentRequests(new ManualClock())
  const load = new LoadSampler(requests)
  load.countFed(Buffer.alloc(4))
  t.deepEqual([load.requests, requests.exist], [1, false])
  load.count(Buffer.alloc(4))
  t.deepEqual([load.requests, requests.exist], [2, true])
})

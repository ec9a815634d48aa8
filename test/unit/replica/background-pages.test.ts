/** A backfill yields to requests, and still finishes. */
import test from 'ava'
import { BackgroundPages, type PageSize } from '../../../server/engine/replica/background-pages.ts'
import { LoadSampler } from '../../../server/engine/replica/load-sample.ts'
import { RecentRequests } from '../../../server/engine/replica/recent-requests.ts'

const FULL: PageSize = { limit: 200, maxBytes: 1_000_000 }

/** Returns a backfill whose pages and rests move its clock at once. */
function given() {
  let time = 0
  const clock = {
    now: () => time,
    monotonic: () => time,
    soon: (task: () => void) => task(),
    after(ms: number, task: () => void) {
      time += ms
      task()
      return () => {}
    },
  }
  const size = { items: 100_000, bytes: 0 }
  const requests = new RecentRequests(clock)
  const pages = new BackgroundPages(FULL, 5, { clock, requests, size: () => size })

  /** Lets the previous page take `workMs`, and returns the rest and the size of the next one. */
  async function step(workMs: number, hasRequests = true) {
    time += workMs
    if (hasRequests) requests.note()
    const begun = time
    const { limit, maxBytes } = await pages.next()
    return { restMs: time - begun, limit, maxBytes }
  }
  return { clock, size, requests, step }
}

test('without requests, pages are full and follow at once', async t => {
  const { step } = given()
  await step(0, false)
  t.deepEqual(await step(10, false), { restMs: 0, ...FULL })
})

test('with requests, pages are small, and the rest follows their duration', async t => {
  const { step } = given()
  t.deepEqual(await step(0), { restMs: 0, limit: 40, maxBytes: 200_000 })
  t.deepEqual(await step(2), { restMs: 10, limit: 40, maxBytes: 200_000 })
  t.deepEqual(await step(10), { restMs: 50, limit: 40, maxBytes: 200_000 })
  t.deepEqual(await step(300, false), { restMs: 0, ...FULL }, 'the requests have ended')
})

test('a backfill keeps its lowest rate however long its pages take', async t => {
  const { step } = given()
  await step(0)
  t.like(await step(50), { restMs: 250, limit: 120 })
  t.like(await step(300), { restMs: 200, limit: 200 })
  t.like(await step(1000), { restMs: 0, limit: 200 })
})

test('a backfill overtakes a partition that grows five times as fast as its lowest rate', async t => {
  const { clock, size, step } = given()
  const first = size.items
  // New keys are random, so the cursor advances by a page's share of all items.
  for (let done = 0; done < 1 && size.items < 10 * first; ) {
    size.items = first + 2 * clock.now()
    done += (await step(30)).limit / size.items
  }
  t.true(size.items < 2 * first, `${size.items} items`)
})

test('rows from other partitions are load, but not requests', t => {
  const { requests } = given()
  const load = new LoadSampler(requests)
  load.countFed(Buffer.alloc(4))
  t.deepEqual([load.requests, requests.exist], [1, false])
  load.count(Buffer.alloc(4))
  t.deepEqual([load.requests, requests.exist], [2, true])
})

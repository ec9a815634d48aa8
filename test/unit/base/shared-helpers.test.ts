import test from 'ava'
import { Periodic } from '../../../server/base/async/periodic.ts'
import { sleep } from '../../../server/base/clock.ts'
import type { MetadataChange } from '../../../server/ports/metadata/metadata.ts'
import { WatchedMap } from '../../../server/ports/metadata/watched-map.ts'
import { ManualClock } from '../../helpers/manual-clock.ts'

/** Starts a schedule with an interval of 100 ms whose runs take 30 ms and then fail. */
function schedule() {
  const clock = new ManualClock()
  const starts: number[] = []
  const errors: string[] = []
  const work = async () => {
    starts.push(clock.monotonic())
    await sleep(clock, 30)
    throw new Error('failed')
  }
  const periodic = new Periodic(clock, 100, work, error => errors.push(error.message))
  periodic.start()
  return { clock, periodic, starts, errors }
}

test('periodic work pauses between runs, survives errors and can be stopped during a run', async t => {
  const { clock, periodic, starts, errors } = schedule()
  await clock.advance(240)
  periodic.stop()
  await clock.advance(1000)
  t.deepEqual(starts, [100, 230])
  t.deepEqual(errors, ['failed', 'failed'])
})

test('restarting or waking periodic work during a run does not overlap or double it', async t => {
  const { clock, periodic, starts } = schedule()
  await clock.advance(110)
  periodic.stop()
  periodic.start()
  periodic.runAfter(0)
  await clock.advance(300)
  t.deepEqual(starts, [100, 130, 260, 390])
})

function manualWatch() {
  const watch = {
    emit(_changes: MetadataChange[]) {},
    isCancelled: false,
    async watch(_prefix: string, listener: (changes: MetadataChange[]) => void) {
      watch.emit = listener
      return () => void (watch.isCancelled = true)
    },
  }
  return watch
}

const put = (key: string, value: string) => ({ key, entry: { key, value, version: 1 } })

test('a watched map follows puts and deletions and reports previous values', async t => {
  const metadata = manualWatch()
  const map = new WatchedMap<number>('n/')
  const changes: unknown[] = []
  await map.start(metadata, batch => changes.push(...batch))
  metadata.emit([put('n/a', '1'), put('n/b', '2'), { key: 'n/a', entry: undefined }])
  t.deepEqual([...map], [['b', 2]])
  t.deepEqual(changes.at(-1), { name: 'a', value: undefined, previous: 1 })
})

test('a watched map that is stopped while it starts leaves no watch behind', async t => {
  const metadata = manualWatch()
  const map = new WatchedMap('n/')
  const started = map.start(metadata)
  map.stop()
  await started
  metadata.emit([put('n/a', '1')])
  t.true(metadata.isCancelled)
  t.is(map.size, 0)
})

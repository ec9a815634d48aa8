import test from 'ava'
import { sleep } from '../../../server/base/clock.ts'
import { systemRandom } from '../../../server/base/random.ts'
import { Supervisor } from '../../../server/cluster/jobs/supervisor.ts'
import { LocalMetadata } from '../../../server/ports/metadata/local/local.ts'
import { ManualClock } from '../../helpers/manual-clock.ts'

test('a changed run is replaced as soon as it has ended, and a stop waits for the last one', async t => {
  const [clock, metadata] = [new ManualClock(), new LocalMetadata(':memory:', systemRandom)]
  t.teardown(() => metadata.close())
  const wanted = new Map([['key', 'first']])
  const events: string[] = []
  const note = (event: string) => void events.push(`${clock.monotonic()} ${event}`)
  const supervisor: Supervisor<string> = new Supervisor(
    { metadata, clock },
    {
      intervalMs: 100,
      async round() {
        for (const [key, task] of supervisor.assign(wanted, (run, task) => run === task)) {
          supervisor.runs.set(key, task)
          note(`begin ${task}`)
        }
      },
      end: run => sleep(clock, 250).then(() => note(`end ${run}`)),
      onError: error => t.fail(error.message),
    },
  )
  await supervisor.start()
  await clock.advance(150)
  wanted.set('key', 'second')
  await clock.advance(450)
  await Promise.all([supervisor.stop().then(() => note('stopped')), clock.advance(1000)])
  t.deepEqual(events, ['100 begin first', '450 end first', '450 begin second', '850 end second', '850 stopped'])
})

import test from 'ava'
import { systemRandom } from '../../../server/base/random.ts'
import { rateReporter } from '../../../server/cluster/state/reports/rate-reporter.ts'
import { LocalMetadata } from '../../../server/ports/metadata/local/local.ts'
import { ManualClock } from '../../helpers/manual-clock.ts'

test('rates are reported only while they are asked for, and never span a pause', async t => {
  const clock = new ManualClock()
  const metadata = new LocalMetadata(':memory:', systemRandom)
  t.teardown(() => metadata.close())
  const lease = await metadata.lease()
  const spans: number[] = []
  const reporter = rateReporter(
    { metadata, clock, leaseKeeper: { lease } },
    {
      demandKey: 'demand',
      prefix: 'reports/',
      intervalMs: (demand: number) => demand,
      sample: async () => clock.monotonic(),
      between: (before, after) => spans.push(after - before),
      onError: error => t.fail(error.message),
    },
  )
  const demand = async (value?: string) => {
    await metadata.commit({ guards: [], ...(value ? { puts: [{ key: 'demand', value }] } : { deletes: ['demand'] }) })
    await new Promise(resolve => setImmediate(resolve))
  }
  await reporter.start()
  await clock.advance(5000)
  t.deepEqual(spans, [])
  await demand('1000')
  await clock.advance(3500)
  t.deepEqual(spans, [1000, 1000])
  await demand()
  await clock.advance(10_000)
  await demand('2000')
  await clock.advance(4500)
  t.deepEqual(spans, [1000, 1000, 2000])
  t.like(await metadata.list('reports/'), [{ key: `reports/${lease.id}`, value: '3' }])
  reporter.stop()
})

import test from 'ava'
import { keepAliveClock } from '../../../server/base/clock.ts'
import { systemRandom } from '../../../server/base/random.ts'
import { LocalMetadata } from '../../../server/ports/metadata/local/local.ts'
import { Archives, withNewArchive } from '../../../server/services/backup/archives/archives.ts'
import { archiveKey } from '../../../server/services/backup/records.ts'

test('a request that waits for an archive is refused when recovery is disabled meanwhile', async t => {
  const metadata = new LocalMetadata(':memory:', systemRandom)
  t.teardown(() => metadata.close())
  const latest = Date.now() - 1000
  const value = JSON.stringify({ bases: [{ time: latest }], latest })
  await metadata.commit({ guards: [], puts: [{ key: archiveKey('t', 'a'), value }] })
  const table = { id: 't', name: 'orders', status: 'ACTIVE', pointInTimeRecovery: { id: 'a', days: 1 } }
  let current: object = table
  const archive = () => (current = { ...table, pointInTimeRecovery: undefined })
  const archives = new Archives({ metadata, clock: keepAliveClock, tables: { find: () => current }, archive } as never)
  t.deepEqual(await archives.windowUpTo(table as never, latest), { earliest: latest, latest })
  await t.throwsAsync(archives.windowUpTo(table as never, latest + 1), {
    code: 'PointInTimeRecoveryUnavailableException',
  })
})

test('a request that waits for an archive can be repeated when a new archive begins meanwhile', async t => {
  const metadata = new LocalMetadata(':memory:', systemRandom)
  t.teardown(() => metadata.close())
  const table = { id: 't', name: 'orders', status: 'ACTIVE', pointInTimeRecovery: { id: 'a', days: 1 } }
  let current: object = table
  const archive = () => (current = withNewArchive(table as never, 'b', Date.now()))
  const archives = new Archives({ metadata, clock: keepAliveClock, tables: { find: () => current }, archive } as never)
  await t.throwsAsync(archives.windowUpTo(table as never, Date.now()), { code: 'InternalServerError' })
})

test('a request asks for another round if the first has not reached its time', async t => {
  const metadata = new LocalMetadata(':memory:', systemRandom)
  t.teardown(() => metadata.close())
  const time = Date.now() - 1000
  const table = { id: 't', name: 'orders', status: 'ACTIVE', pointInTimeRecovery: { id: 'a', days: 1 } }
  const rounds = [time - 1, time]
  const archive = () => {
    const value = JSON.stringify({ bases: [{ time: time - 1 }], latest: rounds.shift() ?? time })
    void metadata.commit({ guards: [], puts: [{ key: archiveKey('t', 'a'), value }] })
  }
  const archives = new Archives({ metadata, clock: keepAliveClock, tables: { find: () => table }, archive } as never)
  t.like(await archives.windowUpTo(table as never, time), { latest: time })
})

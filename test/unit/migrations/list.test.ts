import test, { type ExecutionContext } from 'ava'
import { silent } from '../../../server/base/logger.ts'
import { systemRandom } from '../../../server/base/random.ts'
import { MIGRATIONS, migrateCluster } from '../../../server/migrations/list.ts'
import { MIGRATED, TRIGGER_NAMES, traitsOf } from '../../../server/ports/metadata/keys.ts'
import { LocalMetadata } from '../../../server/ports/metadata/local/local.ts'
import { MetadataFull } from '../../../server/ports/metadata/metadata.ts'

async function stored(t: ExecutionContext, records: Record<string, unknown>) {
  const metadata = new LocalMetadata(':memory:', systemRandom)
  t.teardown(() => metadata.close())
  const put = (all: typeof records) =>
    metadata.commit({
      guards: [],
      puts: Object.entries(all).map(([key, value]) => ({ key, value: JSON.stringify(value) })),
    })
  await put(records)
  const read = async () =>
    Object.fromEntries((await metadata.list('')).map(({ key, value }) => [key, JSON.parse(value)]))
  return { metadata, put, read, migrate: () => migrateCluster({ metadata, logger: silent, storage: {} }) }
}

const LAST = MIGRATIONS.length
const end = (position: number, log = 'p') => ({ log, position })

test('the migrations are numbered without gaps, and their record is copied at once', t => {
  t.deepEqual(
    MIGRATIONS.map(({ number }) => number),
    MIGRATIONS.map((_, i) => i + 1),
  )
  t.is(traitsOf(MIGRATED).copied, 'yes')
})

test('processes that start together rewrite old records, and no end of a log goes back', async t => {
  const { read, migrate } = await stored(t, {
    'partitions/p': { id: 'p', node: 'local' },
    'made/p': {},
    ...{ 'log-ends/only': end(3), 'log-ends/ahead': end(9), 'log-ends/behind': end(1), 'log-ends/renewed': end(9) },
    ...{ '~log-ends/ahead': end(5), '~log-ends/behind': end(5), '~log-ends/renewed': end(5, 'p_1_4') },
  })
  await Promise.all([migrate(), migrate()])
  t.deepEqual(await read(), {
    [MIGRATED]: LAST,
    'partitions/p': { id: 'p', replicas: ['local'] },
    'made/p/local': {},
    ...{ '~log-ends/only': end(3), '~log-ends/ahead': end(9), '~log-ends/behind': end(5) },
    '~log-ends/renewed': end(5, 'p_1_4'),
  })
})

test('a migration runs once, and again after a recovery has restored an older number', async t => {
  const { put, read, migrate } = await stored(t, { [MIGRATED]: LAST, 'log-ends/p': end(3) })
  await migrate()
  t.true('log-ends/p' in (await read()))
  await put({ [MIGRATED]: 1 })
  await migrate()
  t.deepEqual(await read(), { [MIGRATED]: LAST, '~log-ends/p': end(3) })
})

test('the keys with URLs that 0.7 has written after the migration of 0.8 are deleted', async t => {
  const kept = { [`${TRIGGER_NAMES}table/digest`]: 1 }
  const { read, migrate } = await stored(t, { [MIGRATED]: 6, [`${TRIGGER_NAMES}table/https://a:b@host`]: 1, ...kept })
  await migrate()
  t.deepEqual(await read(), { [MIGRATED]: LAST, ...kept })
})

test('an API server leaves the migration of the logs to a storage node', async t => {
  const { metadata, read } = await stored(t, {})
  await migrateCluster({ metadata, logger: silent })
  t.deepEqual(await read(), { [MIGRATED]: MIGRATIONS.findIndex(({ of }) => of === 'logs') })
})

test('a process starts although etcd is too full for the number', async t => {
  const { metadata, migrate } = await stored(t, {})
  metadata.commit = () => Promise.reject(new MetadataFull('no space'))
  await t.notThrowsAsync(migrate())
})

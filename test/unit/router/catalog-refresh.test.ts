/** A server checks the metadata before it reports a table as missing. */

import test from 'ava'
import { until } from '../../../scripts/harness/wait.ts'
import { WatchingCatalog } from '../../../scripts/harness/watching-catalog.ts'
import { SingleFlight } from '../../../server/base/async/single-flight.ts'
import { systemRandom } from '../../../server/base/random.ts'
import { AllTables } from '../../../server/cluster/router/all-tables.ts'
import { tableKey } from '../../../server/cluster/state/records.ts'
import { onOneNode } from '../../../server/cluster/state/tables/placement.ts'
import { tableArn } from '../../../server/data/model/arn.ts'
import type { TableRecord } from '../../../server/data/model/table.ts'
import { retryOnStaleCatalog } from '../../../server/gateway/stale-catalog.ts'
import { LocalMetadata } from '../../../server/ports/metadata/local/local.ts'
import { type Metadata, MetadataUnavailable } from '../../../server/ports/metadata/metadata.ts'
import { findByArn } from '../../../server/services/backup/api/table-arn.ts'
import type { BackupCall } from '../../../server/services/backup/services.ts'
import { findForControl, findForData } from '../../../server/services/dynamodb/tables/find.ts'
import { table } from '../cluster/fixtures.ts'
import { clock, settled } from '../replica/fakes.ts'

const REALM = { account: '123456789012', region: 'test' }

/** Starts a server whose watch delivers no changes. */
async function deaf() {
  const shared = new LocalMetadata(':memory:', systemRandom)
  let [asked, isAway] = [0, false]
  const metadata: Metadata = {
    get: key => {
      asked += 1
      return isAway ? Promise.reject(new MetadataUnavailable('it is away')) : shared.get(key)
    },
    list: prefix => shared.list(prefix),
    commit: commit => shared.commit(commit),
    watch: async () => () => {},
    lease: () => shared.lease(),
    close: async () => {},
  }
  const leaders = { find: () => undefined }
  const tables = new WatchingCatalog({ metadata, leaders, clock, random: systemRandom }, REALM, onOneNode('n', 1))
  await tables.start()
  const call = { database: { tables }, ...REALM, meter: { touched() {} } } as unknown as BackupCall
  const put = (status: string) => {
    const value = JSON.stringify({ id: 'id', name: 'T_1', status } as TableRecord)
    return shared.commit({ guards: [], puts: [{ key: tableKey(REALM, 'T_1'), value }] })
  }
  const away = (now: boolean) => {
    isAway = now
  }
  return { call, put, away, asked: () => asked }
}

test('a late metadata response does not bring back a deleted table', async t => {
  const shared = new LocalMetadata(':memory:', systemRandom)
  const key = tableKey(REALM, 'T_1')
  let meanwhile = async () => {}
  const get = async (key: string) => {
    const entry = await shared.get(key)
    await meanwhile()
    return entry
  }
  const metadata = { get, watch: shared.watch.bind(shared) } as unknown as Metadata
  const ports = { metadata, leaders: { find: () => undefined }, clock, random: systemRandom }
  const tables = new WatchingCatalog(ports, REALM, onOneNode('n', 1))
  await shared.commit({ guards: [], puts: [{ key, value: JSON.stringify(table({ status: 'DELETING' })) }] })
  await tables.start()
  meanwhile = async () => {
    await shared.commit({ guards: [], deletes: [key] })
    await settled()
  }
  await tables.refresh('T_1')
  t.is(tables.find('T_1'), undefined)
})

const DENIED = { name: 'ResourceNotFoundException' }

test('a table created by another server is found although the watch has stalled', async t => {
  const { call, put } = await deaf()
  const find = () =>
    retryOnStaleCatalog(
      table => call.database.tables.refresh(table),
      () => findForData(call, 'T_1'),
    )
  await t.throwsAsync(find, DENIED)
  await put('CREATING')
  await t.throwsAsync(find, DENIED)
  t.is(
    (
      await retryOnStaleCatalog(
        table => call.database.tables.refresh(table),
        () => findForControl(call, 'T_1'),
      )
    ).status,
    'CREATING',
  )
  const exporting = await deaf()
  await exporting.put('ACTIVE')
  const byArn = () => findByArn(exporting.call, tableArn(exporting.call, 'T_1'))
  t.is((await retryOnStaleCatalog(table => exporting.call.database.tables.refresh(table), byArn)).status, 'ACTIVE')
  await put('ACTIVE')
  t.is((await find()).status, 'ACTIVE')
})

test('concurrent misses share metadata reads, and hits need none', async t => {
  const { call, put, asked } = await deaf()
  const find = () =>
    retryOnStaleCatalog(
      table => call.database.tables.refresh(table),
      () => findForData(call, 'T_1'),
    )
  const denied = await Promise.allSettled(Array.from({ length: 50 }, find))
  t.true(denied.every(({ status }) => status === 'rejected'))
  t.true(asked() <= 2, `${asked()}`)
  await put('ACTIVE')
  await find()
  const before = asked()
  await find()
  t.is(asked(), before)
})

test('the cache answers while the metadata is unavailable, and other errors cause no refresh', async t => {
  const { call, put, away, asked } = await deaf()
  await put('ACTIVE')
  away(true)
  await t.throwsAsync(
    retryOnStaleCatalog(
      table => call.database.tables.refresh(table),
      () => findForData(call, 'T_1'),
    ),
    DENIED,
  )
  away(false)
  const before = asked()
  await t.throwsAsync(
    retryOnStaleCatalog(
      table => call.database.tables.refresh(table),
      () => {
        throw new Error('another')
      },
    ),
    { message: 'another' },
  )
  t.is(asked(), before)
})

test('a caller that arrives during a run shares the next run', async t => {
  const answers: ((n: number) => void)[] = []
  const queued = new SingleFlight<number>(() => new Promise(resolve => answers.push(resolve)))
  const first = queued.run()
  const [second, third] = [queued.run(), queued.run()]
  t.is(answers.length, 1)
  answers[0]!(1)
  t.is(await first, 1)
  t.false(queued.isIdle)
  await until(() => answers.length >= 2)
  answers[1]!(2)
  t.deepEqual(await Promise.all([second, third]), [2, 2])
  t.is(answers.length, 2)
  t.true(queued.isIdle)
})

test('the first table of an account is found before the watch reports it, and only in that account', async t => {
  const metadata = new LocalMetadata(':memory:', systemRandom)
  const deps = { metadata, leaders: { find: () => undefined }, clock, random: systemRandom }
  const tables = new AllTables(deps, REALM.region, onOneNode('n', 1))
  const account = '222222222222'
  t.false(await tables.refreshIn(account, 'orders'))
  const value = JSON.stringify(table({ name: 'orders', account }))
  await metadata.commit({ guards: [], puts: [{ key: tableKey({ ...REALM, account }, 'orders'), value }] })
  t.true(await tables.refreshIn(account, 'orders'))
  t.deepEqual(tables.list(), [`${account}:orders`])
  for (const name of ['orders', `${account}:orders`]) {
    t.false(await tables.refreshIn(REALM.account, name))
    t.is(tables.of(REALM.account).find(name), undefined)
  }
})

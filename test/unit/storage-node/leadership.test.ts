/** The progress reports in a partition's leader key. */

import test from 'ava'
import { until } from '../../../scripts/harness/wait.ts'
import { silent } from '../../../server/base/logger.ts'
import { systemRandom } from '../../../server/base/random.ts'
import { type LeaderRecord, leaderKey } from '../../../server/cluster/state/records.ts'
import { LeaderKey } from '../../../server/cluster/storage-node/leadership/leader-key.ts'
import { SchemaAdoption } from '../../../server/cluster/storage-node/leadership/schema-adoption.ts'
import { LocalMetadata } from '../../../server/ports/metadata/local/local.ts'
import type { Lease } from '../../../server/ports/metadata/metadata.ts'
import { ALL_HASHES, BY_OWNER, INDEXED, item, partitionSchema, put, S } from '../partition/fixtures.ts'
import { lead, settled } from '../replica/fakes.ts'

test('a new leader reports itself before sealing, which may wait for an index', async t => {
  const schema = partitionSchema(INDEXED, { [BY_OWNER.id]: [{ id: 'all', ...ALL_HASHES }] })
  const { leader, indexes } = await lead({ schema })
  const reports: Partial<LeaderRecord>[] = []
  const report = async (_: Lease, said: Partial<LeaderRecord>) => reports.push(said) > 0
  const hooks = { logger: silent, deposed: t.fail, interrupted: t.fail }
  const adoption = new SchemaAdoption(leader, {} as Lease, { report } as unknown as LeaderKey, hooks)
  indexes.away = true
  await leader.write(put(item('a', 1, { owner: S('o'), date: S('d') })))
  await adoption.perform({ ...schema, version: 2, sealed: true })
  t.deepEqual(
    reports.map(({ epoch, schemaVersion, sealed }) => [epoch, schemaVersion, sealed]),
    [[leader.epoch, 1, undefined]],
  )
  indexes.away = false
  await until(() => reports.length === 2)
  t.truthy(reports[1]!.sealed)
})

test('a reopened leader reports no seal, not even for a late record', async t => {
  const schema = partitionSchema(INDEXED, { [BY_OWNER.id]: [{ id: 'all', ...ALL_HASHES }] })
  const { leader, indexes } = await lead({ schema })
  const seals = new Set<unknown>()
  const report = async (_: Lease, { sealed }: LeaderRecord) => seals.add(sealed?.handing ?? sealed).size > 0
  const hooks = { logger: silent, deposed: t.fail, interrupted: t.fail }
  const adoption = new SchemaAdoption(leader, {} as Lease, { report } as unknown as LeaderKey, hooks)
  const first = { ...schema, version: 2, sealed: true, handing: 'first' }
  indexes.away = true
  await leader.write(put(item('a', 1, { owner: S('o'), date: S('d') })))
  await adoption.perform(first)
  await settled()
  await adoption.perform({ ...schema, version: 3 })
  await adoption.perform(first)
  indexes.away = false
  await leader.indexCaughtUp(BY_OWNER.id)
  await leader.write(put(item('b', 1)))
  await settled()
  await adoption.perform({ ...first, version: 4, handing: 'second' })
  await until(() => seals.has('second'))
  t.deepEqual([...seals], [undefined, 'second'])
})

test('a delayed report does not overwrite a newer one', async t => {
  const schema = partitionSchema(INDEXED)
  const { leader } = await lead({ schema })
  const metadata = new LocalMetadata(':memory:', systemRandom)
  const lease = await metadata.lease()
  const key = new LeaderKey(metadata, 'n', 'p')
  await key.take(lease, undefined)
  const stored = async () => JSON.parse((await metadata.get(leaderKey('p')))!.value) as LeaderRecord
  const commit = metadata.commit.bind(metadata)
  const delay = Promise.withResolvers<void>()
  metadata.commit = changes => {
    metadata.commit = commit
    return delay.promise.then(() => commit(changes))
  }
  const adoption = new SchemaAdoption(leader, lease, key, { logger: silent, deposed: t.fail, interrupted: t.fail })
  const older = adoption.perform(schema)
  await settled()
  const newer = adoption.perform({ ...schema, version: 2 })
  await until(() => leader.schemaVersion === 2)
  await settled()
  delay.resolve()
  await Promise.all([older, newer])
  t.is((await stored()).schemaVersion, 2)

  await key.report(lease, { epoch: leader.epoch - 1, schemaVersion: 1, built: [], closed: false })
  t.like(await stored(), { epoch: leader.epoch, schemaVersion: 2 })
})

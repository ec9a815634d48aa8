import test from 'ava'
import { systemRandom as random } from '../../../server/base/random.ts'
import { BACKUPS, STORE_MARK } from '../../../server/ports/metadata/keys.ts'
import { LocalMetadata } from '../../../server/ports/metadata/local/local.ts'
import { CloudConnection } from '../../../server/ports/objects/cloud/connection.ts'
import { type CloudService, ServiceError } from '../../../server/ports/objects/cloud/service.ts'
import { CloudObjectStore } from '../../../server/ports/objects/cloud/store.ts'
import {
  BucketDenied,
  deleteAll,
  getIfPresent,
  getWhole,
  ObjectMissing,
  type ObjectStore,
  StoreOutdated,
} from '../../../server/ports/objects/objects.ts'
import { GuardedStore } from '../../../server/services/backup/store/guarded-store.ts'
import { PutBatch } from '../../../server/services/backup/store/put-batch.ts'
import { AwkwardStore } from '../../helpers/awkward-objects.ts'
import { ManualClock } from '../../helpers/manual-clock.ts'

const BYTES = Buffer.of(1)
const OUTDATED = { instanceOf: StoreOutdated }

async function copyOf(store: ObjectStore): Promise<ObjectStore> {
  const copy = new AwkwardStore()
  for await (const { name } of store.list('')) await copy.put(name, await getWhole(store, name))
  return copy
}

/** `place.at` chooses the store that answers each call. */
async function setUp() {
  const metadata = new LocalMetadata(':memory:', random)
  await metadata.commit({ guards: [], puts: [{ key: `${BACKUPS}one`, value: '{}' }] })
  const original = new AwkwardStore()
  const place = { at: (_name: string): ObjectStore => original }
  const store: ObjectStore = {
    put: async (name, bytes) => place.at(name).put(name, bytes),
    get: name => place.at(name).get(name),
    list: prefix => place.at(prefix).list(prefix),
    delete: name => place.at(name).delete(name),
  }
  const start = () => new GuardedStore(store, { metadata, random })
  return { metadata, original, place, start, guarded: start() }
}

for (const kind of ['empty', 'older'])
  test(`no put is acknowledged into an ${kind} store, at whichever call it appears`, async t => {
    const outcomes = new Set<string>()
    for (let calls = 0; calls < 30; calls++) {
      const { original, place, start, guarded } = await setUp()
      await guarded.put('first', BYTES)
      const wrong = kind === 'empty' ? new AwkwardStore() : await copyOf(original)
      await guarded.put('second', BYTES)
      let left = calls
      place.at = () => (left-- > 0 ? original : wrong)
      // A deposed controller may still be writing.
      const results = await Promise.allSettled([guarded, guarded, start()].map((each, i) => each.put(`${i}`, BYTES)))
      for (const [i, { status }] of results.entries()) {
        outcomes.add(status)
        if (status === 'fulfilled') t.truthy(await getIfPresent(original, `${i}`))
      }
      for (let round = 0; round < 2; round++) {
        place.at = () => wrong
        await t.throwsAsync(guarded.put('refused', BYTES), OUTDATED)
        await t.throwsAsync(guarded.delete('first'), OUTDATED)
        await t.throwsAsync(deleteAll(guarded, 'second'), OUTDATED)
        await t.throwsAsync(getWhole(start(), 'second'), OUTDATED)
        place.at = () => original
        await guarded.put('later', BYTES)
      }
    }
    t.is(outcomes.size, 2)
  })

test('a code accepts one loss, and the original store is then the outdated one', async t => {
  const { original, place, guarded } = await setUp()
  await guarded.put('first', BYTES)
  const empty = new AwkwardStore()
  place.at = () => empty
  const { code } = await t.throwsAsync(guarded.check(), OUTDATED)
  await guarded.accept(code)
  await guarded.check()
  place.at = () => original
  await guarded.accept(code)
  await t.throwsAsync(guarded.check(), OUTDATED)
})

test('a complete copy, older metadata, and a store that nothing depends on need no decision', async t => {
  const { metadata, original, place, start, guarded } = await setUp()
  await guarded.put('first', BYTES)
  const older = (await metadata.get(STORE_MARK))!
  for (const each of [guarded, guarded, start()]) await each.put('more', BYTES)
  const moved = await copyOf(original)
  place.at = () => moved
  await t.notThrowsAsync(guarded.check())
  await metadata.commit({ guards: [], puts: [older] })
  await t.notThrowsAsync(start().put('more', BYTES))

  const empty = new AwkwardStore()
  place.at = () => empty
  await metadata.commit({ guards: [], deletes: [`${BACKUPS}one`] })
  await t.notThrowsAsync(guarded.put('more', BYTES))
})

test('permissions that do not cover the marks keep working, and the store is guarded once they do', async t => {
  const { original, place, guarded } = await setUp()
  place.at = name => {
    if (name.startsWith('installations/')) throw new BucketDenied('Access denied')
    return original
  }
  await guarded.put('first', BYTES)
  place.at = () => original
  await guarded.markIfNeeded()
  place.at = () => new AwkwardStore()
  await t.throwsAsync(guarded.check(), OUTDATED)
})

test('the first code stays valid, although a mark was on its way when the store was exchanged', async t => {
  const { metadata, place, start, guarded } = await setUp()
  await guarded.put('first', BYTES)
  const empty = new AwkwardStore()
  const commit = metadata.commit.bind(metadata)
  let code = ''
  metadata.commit = async change => {
    metadata.commit = commit
    place.at = () => empty
    code = (await t.throwsAsync(start().check(), OUTDATED)).code
    return commit(change)
  }
  await Promise.allSettled([guarded.put('second', BYTES)])
  const restarted = start()
  await t.throwsAsync(restarted.check(), { code })
  await restarted.accept(code)
  await t.notThrowsAsync(restarted.check())
})

test('a put writes two marks at most beside many writers, and a copy from before it is refused', async t => {
  const { original, place, start, guarded } = await setUp()
  await guarded.put('first', BYTES)
  const older = await copyOf(original)
  let marks = 0
  original.refuses = (method, name) => (marks += Number(method === 'put' && name.includes('marks/'))) < 0
  await Promise.all(Array.from({ length: 11 }, (_, i) => start().put(`${i}`, BYTES)))
  t.true(marks <= 22, `${marks} marks`)
  place.at = () => older
  await t.throwsAsync(guarded.check(), OUTDATED)
})

test('a mark that was written before a put does not acknowledge it, although it is recorded later', async t => {
  const { metadata, original, place, start, guarded } = await setUp()
  await guarded.put('first', BYTES)
  const commit = metadata.commit.bind(metadata)
  metadata.commit = async early => {
    const older = await copyOf(original)
    metadata.commit = async late => {
      metadata.commit = commit
      t.true(await commit(early))
      return commit(late)
    }
    await guarded.put('late', BYTES)
    place.at = () => older
    return true
  }
  await start().put('early', BYTES)
  await t.throwsAsync(guarded.check(), OUTDATED)
})

test('a batch takes one mark, and fails in a copy that was made between its puts', async t => {
  const { metadata, original, place, guarded } = await setUp()
  const putBatch = async (folder: string, isExchanged: boolean) => {
    const batch = new PutBatch(guarded)
    await batch.put(`${folder}/1`, BYTES)
    const copy = await copyOf(original)
    await batch.put(`${folder}/2`, BYTES)
    if (isExchanged) place.at = () => copy
    await batch.end(() => guarded.put(`${folder}/index`, BYTES))
    return copy
  }
  const older = await putBatch('a', false)
  t.is(JSON.parse((await metadata.get(STORE_MARK))!.value).count, 1)
  place.at = () => older
  for (const name of ['noticed', 'refused']) await t.throwsAsync(new PutBatch(guarded).put(name, BYTES), OUTDATED)
  t.is(await getIfPresent(older, 'refused'), undefined)
  place.at = () => original
  await t.throwsAsync(putBatch('b', true), { instanceOf: ObjectMissing, message: /b\/2$/ })
})

test('a mark that was repeated after a timeout may arrive after later ones', async t => {
  const { metadata, original } = await setUp()
  const clock = new ManualClock()
  let [marks, arrive] = [0, async () => {}]
  const put: CloudService['put'] = async ({ name }, bytes) => {
    if (!name.includes('marks') || ++marks !== 2) return original.put(name, bytes)
    arrive = () => original.put(name, bytes)
    throw new ServiceError('passing', '504')
  }
  const service = { brokenRule: () => undefined, put } as unknown as CloudService
  const cloud = new CloudObjectStore(new CloudConnection(service, clock), 'bucket', '')
  const store = { put: cloud.put.bind(cloud), get: original.get.bind(original) } as ObjectStore
  const guarded = new GuardedStore(store, { metadata, random })
  let isDone = false
  const putting = (async () => {
    for (const name of 'abcd') await guarded.put(name, BYTES)
  })().finally(() => (isDone = true))
  while (!isDone) await clock.advance(1000)
  await putting
  await arrive()
  t.is(marks, 5)
  await t.notThrowsAsync(guarded.check())
})

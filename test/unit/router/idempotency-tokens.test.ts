import { setTimeout as sleep } from 'node:timers/promises'
import test, { type ExecutionContext } from 'ava'
import { until } from '../../../scripts/harness/wait.ts'
import { silent } from '../../../server/base/logger.ts'
import { systemRandom } from '../../../server/base/random.ts'
import { IdempotencyTokens, tokenInAccount } from '../../../server/cluster/router/idempotency-tokens.ts'
import { leaderKey, type PartitionRecord, tokensKey } from '../../../server/cluster/state/records.ts'
import { DerivedSchemas } from '../../../server/cluster/state/tables/derived-schemas.ts'
import { onOneNode } from '../../../server/cluster/state/tables/placement.ts'
import { PARTITIONS } from '../../../server/ports/metadata/keys.ts'
import { LocalMetadata } from '../../../server/ports/metadata/local/local.ts'
import { type LedPartition, settled } from '../replica/fakes.ts'
import { movableClock, PartitionGroup } from '../transactions/partition-group.ts'

const MINUTE = 60_000
const REALM = { account: '1', region: 'r' }

/** Creates the token table with immediate leaders and manual sweeps. */
async function begin(t: ExecutionContext, partitions = 2, beforeLeading = async () => {}) {
  const metadata = new LocalMetadata(':memory:', systemRandom)
  t.teardown(() => metadata.close())
  const time = movableClock()
  const sweeps: (() => void)[] = []
  const after = (ms: number, task: () => void) => {
    if (ms < 10_000) return time.clock.after(ms, task)
    sweeps.push(task)
    return () => {}
  }
  const clock = { ...time.clock, after }
  const town = new PartitionGroup(t, clock)
  const lead = async (record: PartitionRecord) => {
    await beforeLeading()
    const [schemas, key] = [new DerivedSchemas(), tokensKey(REALM)]
    schemas.take({ key, entry: await metadata.get(key) })
    await town.build(record.id, schemas.complete(record).schema)
    const leader = { node: 'n', epoch: 1, schemaVersion: 1, built: [], closed: false }
    await metadata.commit({ guards: [], puts: [{ key: leaderKey(record.id), value: JSON.stringify(leader) }] })
  }
  const unwatch = await metadata.watch(PARTITIONS, changes => {
    for (const { entry } of changes) if (entry) void lead(JSON.parse(entry.value))
  })
  t.teardown(unwatch)
  const leaders = { find: town.find }
  const make = () =>
    new IdempotencyTokens(
      { metadata, leaders, clock, random: systemRandom, logger: silent },
      REALM,
      onOneNode('n', partitions),
    )
  const items = () =>
    [...town.partitions.values()].reduce((sum, { leader }: LedPartition) => sum + leader.statistics().items, 0)
  const sweep = async () => {
    for (const task of sweeps.splice(0)) task()
    for (let i = 0; i < 20; i++) await settled()
  }
  return { directory: make(), make, town, time, items, sweep }
}

const token = (name: string, request = 'request') => ({ token: name, request })

test('a claim matches by its request if either side has no meaning', async t => {
  const { directory } = await begin(t)
  await directory.claim(token('old'), 'home')
  t.deepEqual(await directory.claim(token('old'), 'home', 'meaning'), { kind: 'same', home: 'home' })
  t.deepEqual(await directory.claim(token('old', 'changed'), 'home'), { kind: 'other' })
  await directory.claim(token('new'), 'home', 'meaning')
  t.deepEqual(await directory.claim(token('new'), 'home'), { kind: 'same', home: 'home' })
  t.like(await directory.claim(token('new', 'reworded'), 'home', 'meaning'), { kind: 'same', request: 'request' })
  t.deepEqual(await directory.claim(token('new', 'changed'), 'home', 'another'), { kind: 'other' })
})

test('a token is claimed once, and later claims see the first', async t => {
  const { directory, make } = await begin(t)
  t.is(await directory.claim(token('a'), 'home'), undefined)
  t.deepEqual(await directory.claim(token('a'), 'elsewhere'), { kind: 'same', home: 'home' })
  t.deepEqual(await directory.claim(token('a', 'another'), 'home'), { kind: 'other' })
  t.is(await directory.claim(token('b', 'another'), 'home'), undefined)
  t.deepEqual(await make().claim(token('b', 'another'), 'home'), { kind: 'same', home: 'home' }, 'of another server')
})

test('one of many concurrent claims wins, even while the table is created', async t => {
  const { directory, make } = await begin(t)
  const servers = [directory, make(), make()]
  const claims = await Promise.all(Array.from({ length: 12 }, (_, i) => servers[i % 3]!.claim(token('a'), `${i}`)))
  t.is(claims.filter(claim => claim === undefined).length, 1)
})

test('a claim expires, and only its own request can renew it', async t => {
  const { directory, time } = await begin(t)
  await directory.claim(token('a'), 'home')
  time.advance(10 * MINUTE)
  t.true(await directory.renew(token('a'), 'new home'))
  t.false(await directory.renew(token('a', 'another'), 'home'))
  time.advance(10 * MINUTE)
  t.deepEqual(await directory.claim(token('a'), 'x'), { kind: 'same', home: 'new home' })
  time.advance(2 * MINUTE)
  t.is(await directory.claim(token('a', 'another'), 'home'), undefined)
})

test('only expired claims are removed', async t => {
  const { directory, time, items, sweep } = await begin(t)
  directory.start()
  t.teardown(() => directory.stop())
  await sweep()
  t.is(items(), 0, 'no directory is made for a sweep')
  for (let i = 0; i < 30; i++) await directory.claim(token(`old ${i}`), 'home')
  time.advance(10 * MINUTE)
  for (let i = 0; i < 5; i++) await directory.claim(token(`new ${i}`), 'home')
  await sweep()
  t.is(items(), 35)
  time.advance(2 * MINUTE)
  await sweep()
  t.is(items(), 5)
})

test('a sweep of many claims continues where the last one has ended', async t => {
  const { directory, time, items, sweep } = await begin(t)
  directory.start()
  t.teardown(() => directory.stop())
  await Promise.all(Array.from({ length: 5 }, (_, i) => directory.claim(token(`old ${i}`), 'home')))
  time.advance(12 * MINUTE)
  await Promise.all(Array.from({ length: 1100 }, (_, i) => directory.claim(token(`new ${i}`), 'home')))
  await sweep()
  t.true(items() > 1100)
  await until(() => sweep().then(() => items() === 1100))
})

test('a retry must repeat the options, unless an earlier version stored the claim without them', async t => {
  const { directory } = await begin(t)
  const claim = (name: string, options?: string) => directory.claim({ ...token(name), options }, 'home')
  await claim('earlier')
  t.like(await claim('earlier', 'TOTAL'), { kind: 'same' })
  await claim('current', 'TOTAL')
  t.like(await claim('current', 'TOTAL'), { kind: 'same' })
  t.like(await claim('current', 'NONE'), { kind: 'other' })
})

const [OWNER, GUEST] = ['111111111111', '222222222222']

test("a guest's token belongs to its own account, whoever uses it first", async t => {
  const { directory } = await begin(t)
  const asOwner = (name: string) => directory.claim(tokenInAccount(token(name), OWNER), 'home')
  const asGuest = (name: string) => directory.claim(tokenInAccount(token(name), GUEST), 'home')
  t.deepEqual(
    [await asGuest('a'), await asOwner('a'), await asOwner('b'), await asGuest('b')],
    Array(4).fill(undefined),
  )
  for (const name of ['a', 'b']) for (const claim of [asGuest, asOwner]) t.like(await claim(name), { kind: 'same' })
  t.like(await directory.claim(tokenInAccount(token('a', 'another'), GUEST), 'home'), { kind: 'other' })
})

test('the first claim waits for the new table although the process has stalled meanwhile', async t => {
  const { directory, time } = await begin(t, 1, async () => {
    await sleep(20)
    time.advance(MINUTE)
    await sleep(20)
  })
  t.is(await directory.claim(token('a'), 'home'), undefined)
})

test('a large default for new tables gives the tokens only eight partitions', async t => {
  const { directory, town } = await begin(t, 96)
  await directory.claim(token('a'), 'home')
  t.is(town.partitions.size, 8)
})

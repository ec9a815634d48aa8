/** How the checkpoints of many shards are saved. */
import test from 'ava'
import { systemClock } from '../../../server/base/clock.ts'
import { systemRandom } from '../../../server/base/random.ts'
import { Checkpoints } from '../../../server/cluster/consumers/checkpoints.ts'
import { LocalMetadata } from '../../../server/ports/metadata/local/local.ts'
import { type Commit, MetadataUnavailable } from '../../../server/ports/metadata/metadata.ts'

/** `save` saves the checkpoints of numbered shards, which this process owns unless they were taken over. */
async function given() {
  const metadata = new LocalMetadata(':memory:', systemRandom)
  const commits: Commit[] = []
  const state = { isAway: false }
  const commit = metadata.commit.bind(metadata)
  metadata.commit = async request => {
    commits.push(request)
    if (state.isAway) throw new MetadataUnavailable('no')
    return commit(request)
  }
  const checkpoints = new Checkpoints(metadata, systemClock)
  const save = (shard: number, { isTaken = false, value = '{}' } = {}) =>
    checkpoints.save({ key: `running/${shard}`, version: isTaken ? 1 : 0 }, { key: `checkpoints/${shard}`, value })
  const saved = async () => (await metadata.list('checkpoints/')).length
  return { state, commits, save, saved }
}

const SHARDS = Array.from({ length: 30 }, (_, i) => i)

test('concurrent checkpoints share one commit', async t => {
  const { commits, save, saved } = await given()
  t.deepEqual([...new Set(await Promise.all(SHARDS.map(shard => save(shard))))], [true])
  t.is(commits.length, 1)
  t.is(await saved(), SHARDS.length)
})

test('a lost shard does not block the other checkpoints', async t => {
  const { save, saved } = await given()
  const answers = await Promise.all(SHARDS.map(shard => save(shard, { isTaken: shard === 7 })))
  t.deepEqual(
    answers,
    SHARDS.map(shard => shard !== 7),
  )
  t.is(await saved(), SHARDS.length - 1)
})

test('a failed commit is reported, and later ones succeed', async t => {
  const { state, save, saved } = await given()
  state.isAway = true
  const answers = await Promise.allSettled(SHARDS.map(shard => save(shard)))
  t.true(answers.every(({ status }) => status === 'rejected'))
  state.isAway = false
  t.true(await save(1))
  t.is(await saved(), 1)
})

test('a commit is no larger than the metadata takes', async t => {
  const { commits, save, saved } = await given()
  const value = JSON.stringify('x'.repeat(400_000))
  await Promise.all(SHARDS.slice(0, 6).map(shard => save(shard, { value })))
  t.deepEqual(
    commits.map(({ puts }) => puts!.length),
    [2, 2, 2],
  )
  await Promise.all(Array.from({ length: 250 }, (_, shard) => save(shard)))
  t.deepEqual(
    commits.slice(3).map(({ puts }) => puts!.length),
    [100, 100, 50],
  )
  t.is(await saved(), 250)
})

test('two saves of one checkpoint are committed one after the other', async t => {
  const { commits, save } = await given()
  await Promise.all([save(1, { value: '1' }), save(1, { value: '2' })])
  t.deepEqual(
    commits.map(({ puts }) => puts!.map(({ value }) => value)),
    [['1'], ['2']],
  )
})

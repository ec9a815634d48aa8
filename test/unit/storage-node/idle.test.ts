/** What a storage node does about idle partitions. */
import test from 'ava'
import { silent } from '../../../server/base/logger.ts'
import { FollowerProgress, GRACE } from '../../../server/cluster/storage-node/peers/follower-progress.ts'
import { IdleStores } from '../../../server/cluster/storage-node/stores/idle-stores.ts'
import type { ReplicaProgress } from '../../../server/engine/replica/log/replica-progress.ts'
import { noOtherNodes } from '../../../server/engine/replica/node-client.ts'
import { ManualClock } from '../../helpers/manual-clock.ts'

function files(usedAt: number[], maxOpen: number, room?: number) {
  const clock = new ManualClock()
  const closed: string[] = []
  const replicas = usedAt.map((_, i) => {
    const suspend = async (): Promise<void> => void (suspension.isSuspended = true)
    const suspension = { isSuspended: false, unusedMs: (now: number) => now - usedAt[i]!, suspend }
    const checkpoints = { isSaved: true, unsavedBytes: 0 }
    return { partition: `p${i}`, closed: false, damage: undefined, suspension, suspend, checkpoints }
  })
  const onClosed = async (partition: string) => void closed.push(partition)
  const limits = { idleMs: 60_000, maxOpen, crowdedMs: 5000 }
  const task = new IdleStores({ clock, logger: silent, replicas: () => replicas, room: () => room, onClosed }, limits)
  task.start()
  return { clock, closed, replicas, task }
}

test('a file is closed after a minute without use', async t => {
  const { clock, closed } = files([0, 30_000], 10)
  await clock.advance(59_000)
  t.deepEqual(closed, [])
  await clock.advance(2000)
  t.deepEqual(closed, ['p0'])
  await clock.advance(30_000)
  t.deepEqual(closed, ['p0', 'p1'])
})

test('above the limit, the longest idle stores are closed early', async t => {
  const { clock, closed } = files([300, 100, 400, 200], 2)
  await clock.advance(5000)
  t.deepEqual(closed, [])
  await clock.advance(20_000)
  t.deepEqual(closed, ['p1', 'p3'])
})

test('fewer files stay open on a disk with little room', async t => {
  for (const [mebibytes, open] of [
    [1000, 40],
    [500, 25],
    [0, 16],
  ] as const) {
    const { clock, closed } = files(Array(40).fill(0), 512, mebibytes * 2 ** 20)
    await clock.advance(20_000)
    t.is(40 - closed.length, open)
  }
})

test('above the limit, opening a file first closes another', async t => {
  const { clock, closed, replicas, task } = files([100, 200, 300], 2)
  replicas[0]!.suspend = () => new Promise(() => {})
  await clock.advance(7000)
  t.deepEqual(closed, [])
  await task.makeRoom()
  t.deepEqual(closed, ['p1'])
})

test('above the limit, a file is not opened for writing in order to be closed', async t => {
  const { clock, closed, replicas } = files([0, 100, 200], 1)
  for (const replica of replicas) replica.checkpoints.isSaved = false
  replicas[0]!.suspend = async () => void t.fail()
  replicas[1]!.checkpoints.unsavedBytes = 1
  await clock.advance(7000)
  t.true(replicas[0]!.suspension.isSuspended)
  t.deepEqual(closed, ['p1'])
})

test('a file that cannot be closed is tried again later, and delays no other', async t => {
  const { clock, closed, replicas } = files([0, 100], 10)
  let attempts = 0
  replicas[0]!.suspend = () => Promise.reject(new Error(`attempt ${++attempts}`))
  await clock.advance(75_000)
  t.deepEqual([closed, attempts], [['p1'], 2])
})

/** The node leads 200 partitions at position 5, each with the followers a and b. */
async function leading() {
  const clock = new ManualClock()
  const ids = Array.from({ length: 200 }, (_, i) => `p${i}`)
  const applied = new Map(ids.map(id => [id, 5]))
  const answers = new Map<string, ReplicaProgress>()
  const [asked, down] = [[] as string[], new Set<string>()]
  const standings = async (node: string, partitions: string[]) => {
    if (down.has(node)) throw new Error('it is down')
    if (node === 'a') asked.push(...partitions)
    return new Map(partitions.map(id => [id, answers.get(`${node} ${id}`) ?? { applied: 5, durable: 5 }]))
  }
  const deps = { node: 'own', nodeClient: { ...noOtherNodes, standings }, clock, logBytes: () => 0 }
  const progress = new FollowerProgress(deps, { ...GRACE, ms: 8000 })
  for (const id of ids) progress.watch(id, ['own', 'a', 'b'], () => applied.get(id)!)
  const round = async (urgent?: string) => {
    await clock.advance(5000)
    await progress.ask(urgent)
    return asked.splice(0)
  }
  const first = await round()
  return { progress, applied, answers, down, round, first }
}

test('only followers that lack entries are asked in every round, and the others take turns', async t => {
  const { applied, round, first } = await leading()
  t.is(first.length, 200)
  applied.set('p7', 6)
  const seen = new Set<string>()
  for (let i = 0; i < 7; i++) {
    const asked = await round('p9')
    t.true(asked.includes('p7') && asked.includes('p9') && asked.length <= 35)
    for (const id of asked) seen.add(id)
  }
  t.is(seen.size, 200)
})

test('followers that are ahead of an idle leader are noticed', async t => {
  const { progress, answers, round } = await leading()
  for (const node of ['a', 'b']) answers.set(`${node} p20`, { applied: 6, durable: 6 })
  for (let i = 0; i < 7; i++) await round()
  t.is(progress.durable('p20'), 6)
})

test('the grace period of a settled follower begins when its node stops answering', async t => {
  const { progress, applied, answers, down, round } = await leading()
  for (let i = 0; i < 3; i++) t.false((await round()).includes('p199'))
  down.add('b')
  applied.set('p199', 9)
  answers.set('a p199', { applied: 9, durable: 9 })
  await round()
  t.is(progress.durable('p199'), 5)
  await round()
  t.is(progress.durable('p199'), 9)
})

test('a copy that is still running does not replace the furthest follower', async t => {
  const { progress, applied, answers, down, round } = await leading()
  applied.set('p0', 9)
  down.add('a')
  answers.set('b p0', { applied: 0, durable: 9, isComing: true })
  for (let i = 0; i < 3; i++) await round()
  t.is(progress.durable('p0'), 5)
  answers.set('b p0', { applied: 9, durable: 9 })
  await round()
  t.is(progress.durable('p0'), 9)
})

/** The real adapter holds frequent entries back from a follower, until a request needs them. */
import test from 'ava'
import { randomOf } from '../../../scripts/harness/random.ts'
import { type Clock, sleep } from '../../../server/base/clock.ts'
import { JetStreamLogStore } from '../../../server/ports/log/jetstream/jetstream.ts'
import { TURN_MS, VirtualTime } from '../environment/time.ts'
import { SimConnection, SimNats } from './nats.ts'

/** Returns the known end of a follower's log, and the end at its last wake-up, after each step. */
async function follow(time: VirtualTime) {
  const now = () => time.now
  const after = time.after.bind(time)
  const clock: Clock = { now, monotonic: now, after, soon: task => void after(TURN_MS, task) }
  const nats = new SimNats(time, randomOf(1, 0))
  const options = { prefix: 'p', replicas: 3, clock }
  const open = async () => (await JetStreamLogStore.on(new SimConnection(nats, () => true), options)).open('log', 0)
  const [leader, follower] = [await open(), await open()]
  let woken = 0
  const wait = (): Promise<void> =>
    follower.wait(woken).then(() => {
      woken = follower.end()
      return wait()
    })
  void wait()
  await sleep(clock, 100)

  const append = () => leader.append(Buffer.from('entry'), leader.end())
  const seen: number[][] = []
  for (const step of [append, append, () => follower.hurry?.(), append]) {
    await step()
    await sleep(clock, 10)
    seen.push([follower.end(), woken])
  }
  return seen
}

test('a request releases the entries that were held back, and the next one is not held', async t => {
  const time = new VirtualTime()
  // Virtual time cannot run inside a microtask.
  const seen = await new Promise(resolve =>
    setImmediate(() => {
      resolve(follow(time))
      time.run(() => false, 1000)
    }),
  )
  t.deepEqual(seen, [
    [1, 1],
    [2, 1],
    [2, 2],
    [3, 3],
  ])
})

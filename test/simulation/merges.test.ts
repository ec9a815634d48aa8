/** A merge whose other parent or child fails during sealing. */
import test from 'ava'
import { SCHEMA } from '../../server/engine/partition/apply.ts'
import type { PartitionSchema } from '../../server/engine/partition/schema.ts'
import { checkIndexes, scan } from './checks/indexes.ts'
import { checkReplicas } from './checks/replicas.ts'
import { drawScript } from './draw.ts'
import { Driver } from './driver.ts'
import { History } from './history.ts'
import { createTable, keyOf, TABLE } from './requests.ts'
import { supervise, worldOptions } from './run.ts'
import { storeOf } from './store-of.ts'
import { stallSealing, tableOf } from './timed-faults.ts'
import { World } from './world.ts'

const SEAL_MS = 3000
const SETUP = {
  ...drawScript(2).setup,
  ...{ nodes: 3, replicas: 3, partitions: 2, servers: 1, leaseMs: 3000, uneven: 0, stream: false, globalIndex: true },
  pace: { usual: 2, slow: 0, slowMs: 0 },
}
const KEYS = Array.from({ length: 12 }, (_, i) => `k${i}`)

const putOf = (key: string, owner: string) => ({ TableName: TABLE, Item: { ...keyOf(key), owner: { S: owner } } })

for (const [failing, place] of [
  ['other parent', 1],
  ['child', 2],
] as const)
  test.serial(`a sealed parent serves again if the ${failing} fails, and a later merge has its writes`, async t => {
    function whole(world: World): void {
      const driver = new Driver(world)
      const { time } = world
      const merge = () => world.reshard(TABLE, ({ partitions }) => ({ parents: partitions, cuts: [], sealMs: SEAL_MS }))
      const putAll = (owner: string) => KEYS.map(key => world.ask('s0', 'PutItem', putOf(key, owner)))
      driver.startCluster()
      driver.createTable(createTable(SETUP).input)
      const parents = tableOf(world)!.partitions
      const isSealed = () => {
        const { reader } = storeOf(world.nodes.get('n0')!.host.replica(parents[0]!.id)!)
        return reader.document<PartitionSchema>(SCHEMA)?.sealed === true
      }

      const resume = stallSealing(world, place)
      void merge()
      // These writes leave rows that the child has yet to take.
      const isSealedUnderWrites = () => {
        world.ask('s0', 'PutItem', putOf(KEYS[Math.round(time.now) % KEYS.length]!, 'before')).catch(() => {})
        return isSealed()
      }
      driver.wait('the first parent is sealed', isSealedUnderWrites, 1000, 3)
      const sealedAt = time.now
      driver.settle('a waiting write succeeds', Promise.any(putAll('during')), SEAL_MS + 1500)
      t.true(time.now - sealedAt > SEAL_MS - 100)
      t.like(tableOf(world), { partitions: parents, resharding: undefined })

      resume()
      time.run(() => false, time.now + 2000)
      driver.ask('TransactWriteItems', { TransactItems: KEYS.map(key => ({ Put: putOf(key, 'after') })) })
      driver.settle('another merge begins', merge())
      driver.awaitRecovery()
      t.is(tableOf(world)!.partitions.length, 1)
      t.deepEqual(
        scan(driver).map(({ owner }) => owner!.S),
        KEYS.map(() => 'after'),
      )
      checkIndexes(driver)
      checkReplicas(world, driver)
    }

    const run = () =>
      supervise(1, {}, folder => {
        const world = new World({ ...worldOptions(SETUP), seed: 1 }, folder)
        return { worlds: [world], history: new History(), whole: () => whole(world) }
      })
    t.deepEqual(await new Promise(resolve => setImmediate(() => resolve(run().failures))), [])
  })

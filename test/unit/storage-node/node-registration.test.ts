/** A live node is always registered. */

import test from 'ava'
import { until } from '../../../scripts/harness/wait.ts'
import { sleep } from '../../../server/base/clock.ts'
import { silent } from '../../../server/base/logger.ts'
import { systemRandom } from '../../../server/base/random.ts'
import { LeaseKeeper } from '../../../server/cluster/state/lease-keeper.ts'
import { type NodeRecord, nodeKey } from '../../../server/cluster/state/records.ts'
import { NodeRegistration } from '../../../server/cluster/storage-node/node-registration.ts'
import { FORMAT } from '../../../server/engine/store/format.ts'
import { LocalMetadata } from '../../../server/ports/metadata/local/local.ts'
import { clock } from '../replica/fakes.ts'

const RECORD: NodeRecord = { node: 'n1', zone: 'a', pool: 'default', role: 'storage', format: FORMAT }

test('a node registers again after a late commit under an old lease removes its record', async t => {
  const metadata = new LocalMetadata(':memory:', systemRandom)
  const leaseKeeper = new LeaseKeeper(metadata, clock, silent)
  const membership = new NodeRegistration({ metadata, leaseKeeper, clock, logger: silent }, RECORD)
  const isThere = async () => (await metadata.get(nodeKey('n1'))) !== undefined
  let there = false
  const look = () => {
    void isThere().then(is => (there = is))
    return there
  }
  await leaseKeeper.start()
  await membership.start()
  t.true(await isThere())
  const earlier = await metadata.lease()
  await metadata.commit({
    guards: [],
    puts: [{ key: nodeKey('n1'), value: JSON.stringify(RECORD), lease: earlier }],
  })
  await earlier.revoke()
  await until(look)
  t.true(await isThere())

  membership.stop()
  await leaseKeeper.stop()
  await sleep(clock, 50)
  t.false(await isThere())
  await metadata.close()
})

test('a delayed registration cannot replace a later one', async t => {
  const metadata = new LocalMetadata(':memory:', systemRandom)
  const commit = metadata.commit.bind(metadata)
  const sent: Parameters<typeof commit>[0][] = []
  const register = async () => {
    const leaseKeeper = new LeaseKeeper(metadata, clock, silent)
    const registration = new NodeRegistration({ metadata, leaseKeeper, clock, logger: silent }, RECORD)
    await leaseKeeper.start()
    await registration.start()
    registration.stop()
    return leaseKeeper
  }
  metadata.commit = async delayed => sent.push(delayed) > 0
  const earlier = await register()
  metadata.commit = commit
  await register()
  await commit(sent[0]!)
  await earlier.stop()
  t.truthy(await metadata.get(nodeKey('n1')))
  await metadata.close()
})

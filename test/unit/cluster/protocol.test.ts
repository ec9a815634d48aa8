import test from 'ava'
import { systemRandom } from '../../../server/base/random.ts'
import { isKnownEverywhere, isKnownToHolders, PROTOCOL } from '../../../server/cluster/state/protocol.ts'
import { nodeKey, partitionKey } from '../../../server/cluster/state/records.ts'
import { LocalMetadata } from '../../../server/ports/metadata/local/local.ts'
import { runnerKey } from '../../../server/services/triggers/records.ts'

test('an upgrade is complete when every storage node and API server announces the revision', async t => {
  const metadata = new LocalMetadata(':memory:', systemRandom)
  t.teardown(() => metadata.close())
  const announce = (key: string, protocol?: number) =>
    metadata.commit({ guards: [], puts: [{ key, value: JSON.stringify({ protocol }) }] })
  for (const key of [nodeKey('a'), runnerKey('b')]) {
    await announce(key)
    t.false(await isKnownEverywhere(metadata, 'timed shards'))
    await announce(key, 1)
    t.true(await isKnownEverywhere(metadata, 'timed shards'))
    t.false(await isKnownEverywhere(metadata, 'bulk operations'))
    await announce(key, PROTOCOL)
    t.true(await isKnownEverywhere(metadata, 'bulk operations'))
  }
})

test('a partition follows a rule only while its nodes are up, and no storage node is older', async t => {
  const metadata = new LocalMetadata(':memory:', systemRandom)
  t.teardown(() => metadata.close())
  const put = (key: string, value: object) =>
    metadata.commit({ guards: [], puts: [{ key, value: JSON.stringify(value) }] })
  const isKnown = () => isKnownToHolders(metadata, 'p', 'shared streams')
  await put(nodeKey('a'), { protocol: PROTOCOL })
  t.false(await isKnown(), 'the partition has no record')
  await put(partitionKey('p'), { id: 'p', replicas: ['a', 'b'] })
  t.false(await isKnown(), 'a node is down')
  await put(nodeKey('b'), { protocol: PROTOCOL })
  await put(runnerKey('c'), {})
  t.true(await isKnown())
  await put(nodeKey('d'), { protocol: 4 })
  t.false(await isKnown(), 'another node is older')
})

import test from 'ava'
import { systemRandom } from '../../../server/base/random.ts'
import { allSupport, PROTOCOL } from '../../../server/cluster/state/protocol.ts'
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
    t.false(await allSupport(metadata, 'timed shards'))
    await announce(key, 1)
    t.true(await allSupport(metadata, 'timed shards'))
    t.false(await allSupport(metadata, 'bulk operations'))
    await announce(key, PROTOCOL)
    t.true(await allSupport(metadata, 'bulk operations'))
  }
})

test('a partition follows a rule only while its nodes are up, and no storage node is older', async t => {
  const metadata = new LocalMetadata(':memory:', systemRandom)
  t.teardown(() => metadata.close())
  const put = (key: string, value: object) =>
    metadata.commit({ guards: [], puts: [{ key, value: JSON.stringify(value) }] })
  const isKnown = () => allSupport(metadata, 'shared streams', { partitions: ['p'] })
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

test('a rule of all processes waits for the API servers, and for the nodes of the affected data alone', async t => {
  const metadata = new LocalMetadata(':memory:', systemRandom)
  t.teardown(() => metadata.close())
  const put = (key: string, value: object) =>
    metadata.commit({ guards: [], puts: [{ key, value: JSON.stringify(value) }] })
  const affected = [{ partitions: ['p'] }, { partitions: ['p', 'q'] }, { tableId: 'up' }, { tableId: 'down' }]
  const answers = () => Promise.all(affected.map(each => allSupport(metadata, 'reopened parents', each)))
  await put(nodeKey('a'), { node: 'a', protocol: PROTOCOL })
  await put(partitionKey('p'), { id: 'p', tableId: 'up', replicas: ['a'] })
  await put(partitionKey('q'), { id: 'q', tableId: 'down', replicas: ['a', 'b'] })
  t.deepEqual(await answers(), [true, false, true, false])
  await put(runnerKey('c'), {})
  t.deepEqual(await answers(), [false, false, false, false])
})

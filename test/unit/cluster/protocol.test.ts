import test from 'ava'
import { systemRandom } from '../../../server/base/random.ts'
import { isKnownEverywhere, PROTOCOL } from '../../../server/cluster/state/protocol.ts'
import { nodeKey } from '../../../server/cluster/state/records.ts'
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

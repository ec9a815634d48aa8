/** What becomes of a deleted table's partitions that are lost. */

import test from 'ava'
import { systemRandom } from '../../../server/base/random.ts'
import { removeLostPartitions } from '../../../server/cluster/controller/lost-partitions.ts'
import { nodeDownKey, partitionKey } from '../../../server/cluster/state/records.ts'
import { CONTROLLER } from '../../../server/ports/metadata/keys.ts'
import { LocalMetadata } from '../../../server/ports/metadata/local/local.ts'
import { table } from '../cluster/fixtures.ts'

test('a deleted table does without partitions that are lost, unless a last backup waits for them', async t => {
  const metadata = new LocalMetadata(':memory:', systemRandom)
  t.teardown(() => metadata.close())
  const deleted = table({ status: 'DELETING' })
  const [lost, left] = deleted.partitions
  const records = {
    [CONTROLLER]: { repairAfterMs: 1000 },
    [nodeDownKey('gone')]: { since: 0 },
    [partitionKey(lost!.id)]: { id: lost!.id, replicas: ['gone'] },
    [partitionKey(left!.id)]: { id: left!.id, replicas: ['gone', 'here'] },
  }
  const puts = Object.entries(records).map(([key, value]) => ({ key, value: JSON.stringify(value) }))
  await metadata.commit({ guards: [], puts })
  const leave = (record: typeof deleted) => removeLostPartitions(record, () => undefined, metadata, 1000, 1000)
  const step = await leave(deleted)
  t.deepEqual(step!.drop, [lost!.id])
  t.like(step!.record, { partitions: [left] })
  t.is(await leave({ ...deleted, farewell: { backup: 'b', time: 1 } }), undefined)
})

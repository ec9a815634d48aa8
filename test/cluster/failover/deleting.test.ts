/** Deleting tables during faults. */

import { mkdirSync } from 'node:fs'
import { join } from 'node:path'
import test from 'ava'
import { until } from '../../../scripts/harness/wait.ts'
import { keepAliveClock as clock } from '../../../server/base/clock.ts'
import { ItemRouter } from '../../../server/cluster/router/item-router.ts'
import { placementKey } from '../../../server/cluster/state/records.ts'
import { NotLeading } from '../../../server/engine/replica/errors.ts'
import { PARTITIONS } from '../../../server/ports/metadata/keys.ts'
import { Nodes } from '../../helpers/nodes.ts'
import { tempFolder } from '../../helpers/temp.ts'
import { item, put } from '../../unit/partition/fixtures.ts'

test.serial('deleting a table does not wait for partitions on a lost node', async t => {
  const root = await tempFolder(t)
  const folder = (node: string) => {
    mkdirSync(join(root, node), { recursive: true })
    return join(root, node)
  }
  const nodes = await Nodes.start(t, { folder, keeping: { repairAfterMs: 1500 } })
  const value = JSON.stringify({ pool: 'default', replicas: 1, partitions: 3 })
  await nodes.metadata.commit({ guards: [], puts: [{ key: placementKey('T'), value }] })
  const table = await nodes.table('T')
  // The other partitions must ask the lost one whether it still holds their prepares.
  const actions = Array.from({ length: 20 }, (_, s) => ({ table, command: put(item(`${s}`, s)) }))
  await nodes.transactions.write(actions)
  await nodes.kill(nodes.leading(table.partitions[0]!.id)!.name)
  await nodes.catalog.delete('T', () => {})
  await until(() => nodes.catalog.find('T') === undefined)
  t.deepEqual(await nodes.metadata.list(PARTITIONS), [])
})

test.serial('a deleted table acknowledges no write from a server with an outdated record', async t => {
  const nodes = await Nodes.start(t)
  await nodes.table('T')
  // Its partitions stay for a day.
  const stream = { stream: { viewType: 'KEYS_ONLY' as const }, latestStreamLabel: '2024-01-01T00:00:00.000' }
  const table = await nodes.catalog.change('T', current => ({ ...current, ...stream }))
  const late = new ItemRouter({ find: () => table }, nodes.leaders, clock, 0)
  const command = put(item('a', 1))
  await late.write(table, command)
  await nodes.catalog.delete('T', () => {})
  await until(() => nodes.catalog.find('T') === undefined)
  await nodes.table('T')
  const refused = { instanceOf: NotLeading, message: 'the table is being deleted' }
  await Promise.all([
    t.throwsAsync(late.write(table, command), refused),
    t.throwsAsync(late.get(table, command.key, true), refused),
  ])
})

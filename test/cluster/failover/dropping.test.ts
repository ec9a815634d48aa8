/** Removing the files and logs of deleted tables during faults. */

import { existsSync, mkdirSync } from 'node:fs'
import { join } from 'node:path'
import test, { type ExecutionContext } from 'ava'
import { until } from '../../../scripts/harness/wait.ts'
import { LogUnavailable } from '../../../server/ports/log/log.ts'
import { CREATED_STORES, PARTITIONS } from '../../../server/ports/metadata/keys.ts'
import { Nodes } from '../../helpers/nodes.ts'
import { tempFolder } from '../../helpers/temp.ts'

async function onDisk(t: ExecutionContext): Promise<{ root: string; nodes: Nodes }> {
  const root = await tempFolder(t)
  const folder = (node: string) => {
    mkdirSync(join(root, node), { recursive: true })
    return join(root, node)
  }
  return { root, nodes: await Nodes.start(t, { folder }) }
}

test('a table is deleted although dropping its logs fails at first', async t => {
  const nodes = await Nodes.start(t)
  await nodes.table('T')
  const { logs } = nodes
  const drop = logs.drop.bind(logs)
  let failures = 4
  logs.drop = partition => (failures-- > 0 ? Promise.reject(new LogUnavailable('away')) : drop(partition))
  await nodes.catalog.delete('T', () => {})
  await until(() => nodes.catalog.find('T') === undefined && logs.partitions().length === 0)
  t.true(failures < 0)
})

test('a table deleted while a node starts leaves no file there', async t => {
  const { root, nodes } = await onDisk(t)
  const { partitions } = await nodes.table('T')
  const files = partitions.map(({ id }) => join(root, 'n2', id))
  await until(() => files.every(existsSync))
  await nodes.stop('n2')
  const { metadata } = nodes
  const list = metadata.list.bind(metadata)
  let isAsked = false
  metadata.list = async prefix => {
    const found = await list(prefix)
    if (prefix !== PARTITIONS || isAsked) return found
    isAsked = true
    await goes()
    return found
  }
  const goes = async () => {
    await nodes.catalog.delete('T', () => {})
    await until(async () => (await list(PARTITIONS)).length === 0)
  }
  t.true(files.every(existsSync))
  await nodes.run('n2')
  t.true(isAsked)
  await until(() => !files.some(existsSync))
})

test('metadata restored from an older backup does not cause newer tables to be removed', async t => {
  const { root, nodes } = await onDisk(t)
  const { partitions } = await nodes.table('T')
  const names = ['n0', 'n1', 'n2']
  const files = partitions.flatMap(({ id }) => names.map(node => join(root, node, id)))
  await until(() => files.every(existsSync))
  await nodes.stop('n2')
  const { metadata, logs } = nodes
  const lost = [...(await metadata.list(PARTITIONS)), ...(await metadata.list(CREATED_STORES))].map(({ key }) => key)
  t.true(lost.length >= 4)
  await metadata.commit({ guards: [], deletes: lost })
  await nodes.run('n2')
  await until(() => [...nodes.running.values()].every(({ host }) => host.replicas().length === 0))
  t.true(files.every(existsSync))
  t.deepEqual(logs.partitions().sort(), partitions.map(({ id }) => id).sort())
})

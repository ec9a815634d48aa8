/** Saturates the leader of a table with one partition, and waits until all nodes lead a part of the table. */
import { setTimeout as sleep } from 'node:timers/promises'
import { type LeaderRecord, leaderKey } from '../../server/cluster/state/records.ts'
import { askJson, type Request } from '../client.ts'
import { anyPlace, below, type Dataset, KEY_PREFIX, TABLE } from '../disk/dataset.ts'
import { fill } from '../disk/fill.ts'
import { type Site, withSite } from '../site.ts'
import { mixed, Traffic } from './traffic.ts'

const NODES = 6
const CONNECTIONS = 32
const GOAL_SECONDS = 180
const DATASET: Dataset = { items: 50_000, bytes: 200, perKey: 50, order: 'collections' }

export function hotTable(): Promise<string> {
  return withSite({ storageNodes: NODES, servers: 1 }, async site => {
    const { port } = site
    await fill(port, DATASET)
    const traffic = new Traffic(port, () => (below(2) === 0 ? filteredQuery() : mixed(DATASET)))
    const running = traffic.saturate(CONNECTIONS)
    const start = performance.now()
    const seconds = () => (performance.now() - start) / 1000
    const lines: string[] = []
    let [state, leaders] = ['', 0]
    for (; leaders < NODES && seconds() < 2 * GOAL_SECONDS; await sleep(500)) {
      const all = await leadersOf(site)
      leaders = new Set(all.filter(Boolean)).size
      const next = `${all.length} partitions, led by ${leaders} nodes`
      if (next !== state) lines.push(`After ${seconds().toFixed(0)} s: ${(state = next)}.`)
    }
    const isMet = leaders === NODES && seconds() <= GOAL_SECONDS
    const { requests, failures, max, seconds: length } = traffic.takeWindow()
    traffic.stop()
    await running
    const { ItemCount } = (await askJson(port, 'DescribeTable', { TableName: TABLE })).Table
    return [
      ...lines,
      `${(requests / length).toFixed(0)} requests per second, of which ${failures} failed. The longest took ${max.toFixed(0)} ms.`,
      `The table counts ${ItemCount} of ${DATASET.items} items.`,
      `Goal (all ${NODES} nodes lead within ${GOAL_SECONDS} s): ${isMet ? 'met' : 'MISSED'}.`,
    ].join('\n')
  })
}

/** It costs the leader more than the API server, which shares the machine. */
function filteredQuery(): Request {
  const query = {
    TableName: TABLE,
    ConsistentRead: true,
    KeyConditionExpression: 'pk = :pk',
    FilterExpression: 'attribute_exists(absent)',
    ExpressionAttributeValues: { ':pk': { S: KEY_PREFIX + anyPlace(DATASET)[0] } },
  }
  return ['Query', JSON.stringify(query)]
}

async function leadersOf({ metadata, table }: Site): Promise<(string | undefined)[]> {
  const entries = await Promise.all((await table()).partitions.map(({ id }) => metadata.get(leaderKey(id))))
  return entries.map(entry => entry && (JSON.parse(entry.value) as LeaderRecord).node)
}

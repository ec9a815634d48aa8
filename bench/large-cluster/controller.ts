/** Starts the real tasks of the controller on modelled nodes. Each has a name, under which its pauses and writes count. */
import { randomOf } from '../../scripts/harness/random.ts'
import { type Logger, silent } from '../../server/base/logger.ts'
import { type Random, systemRandom } from '../../server/base/random.ts'
import { Rebalancer } from '../../server/cluster/controller/rebalance/rebalancer.ts'
import { Weights } from '../../server/cluster/controller/rebalance/weights.ts'
import { AutoSplit } from '../../server/cluster/controller/resharding/autosplit.ts'
import { TableLifecycle } from '../../server/cluster/controller/table-lifecycle.ts'
import type { Tables } from '../../server/cluster/state/database.ts'
import type { LeaderHost, Leaders } from '../../server/cluster/state/leaders.ts'
import type { LeaseKeeper } from '../../server/cluster/state/lease-keeper.ts'
import { DEFAULT_POOL, tableKey } from '../../server/cluster/state/records.ts'
import type { Reporters } from '../../server/cluster/state/reports/replica-reports.ts'
import { KnownPlaces, overNodes } from '../../server/cluster/state/tables/placement.ts'
import { tableChanges } from '../../server/cluster/state/tables/table-changes.ts'
import { slices } from '../../server/cluster/state/tables/table-partitions.ts'
import type { TableRecord } from '../../server/data/model/table.ts'
import { TABLES } from '../../server/ports/metadata/keys.ts'
import { WatchedMap } from '../../server/ports/metadata/watched-map.ts'
import type { Etcd } from './etcd.ts'
import type { Loop } from './loop.ts'
import type { Node, Nodes } from './nodes.ts'

export const TASKS = { moves: 'moves', splits: 'splits', tables: 'tables' }

/** These are the defaults of `tavola server`. */
export const REPLICAS = 3
const SPLITS = { splitBytes: 10 * 1024 ** 3, splitRate: 3000 }
const REPAIR_AFTER_MS = 600_000

const KEY = tableKey({ account: '000000000000', region: 'us-east-1' }, 'items')

/** Nothing fails in the model, so a task that reports a failure has found a bug. */
function fail({ err }: { err?: unknown }): never {
  throw err
}

const logger = { ...silent, warn: fail, error: fail } as Logger

/** Starts the controller, and creates a table with this many partitions. */
export async function startController(loop: Loop, etcd: Etcd, nodes: Nodes, partitions: number): Promise<void> {
  const weights = new Weights()
  const random = seededIds()
  const table = newTable(partitions, random)
  const depsOf = (task: string) => {
    const metadata = etcd.viewOf(task)
    const reporters: Reporters = {
      report: ({ node }) => loop.answer(task).then(() => nodes.reportsOf(node)),
      space: async ({ node }) => nodes.spaceOf(node),
    }
    const clock = loop.clockOf(task)
    // Only the first partitions are placed anew, because children begin on their parents' nodes.
    const placement = overNodes(metadata, REPLICAS, 1, undefined, new KnownPlaces(new Map(), clock))
    return { metadata, clock, placement, reporters, logger, random, weights }
  }
  const { metadata, placement, clock } = depsOf(TASKS.tables)
  await new TableLifecycle(metadata, placement, clock, logger).start()
  const splits = depsOf(TASKS.splits)
  await new AutoSplit({ ...splits, tables: await catalogOf(splits), leaders: leadersOf(loop, nodes) }, SPLITS).start()
  const settings = {
    placement: { pool: DEFAULT_POOL, replicas: REPLICAS, partitions: 1 },
    repairAfterMs: REPAIR_AFTER_MS,
  }
  await new Rebalancer({ ...depsOf(TASKS.moves), leaseKeeper: {} as LeaseKeeper }, settings).start()
  await metadata.commit(await tableChanges(metadata, placement, { key: KEY, version: 0 }, table))
}

type CatalogDeps = Pick<ConstructorParameters<typeof AutoSplit>[0], 'metadata' | 'placement' | 'clock'>

async function catalogOf({ metadata, placement, clock }: CatalogDeps): Promise<Tables> {
  const cache = new WatchedMap(TABLES, ({ value, version }) => ({ record: JSON.parse(value) as TableRecord, version }))
  await cache.start(metadata)
  const catalog: Pick<Tables, 'records' | 'change'> = {
    records: () => Array.from(cache.values(), ({ record }) => record),
    async change(_, change) {
      const { record, version } = cache.values().next().value!
      const next = change(record, clock.now())
      const commit = await tableChanges(metadata, placement, { key: KEY, version }, next, record)
      return (await metadata.commit(commit)) ? next : record
    },
  }
  return catalog as Tables
}

/** Questions that are asked together are answered in one event. */
function leadersOf(loop: Loop, nodes: Nodes): Leaders {
  let answers: Promise<void> | undefined
  const answered = () => (answers ??= loop.answer(TASKS.splits).then(() => (answers = undefined)))
  const hosts = new WeakMap<Node, LeaderHost>()
  const hostOf = (node: Node): LeaderHost => ({
    async ends() {
      await loop.answer(TASKS.splits)
      const led = [...node.replicas].filter(({ partition }) => partition.leader === node)
      const ends = led.map(({ partition }): [string, number, boolean] => [partition.record.id, 0, partition.rate > 0])
      return { version: 0, time: 0, isComplete: true, ends }
    },
  })
  return {
    find(id) {
      const partition = nodes.partitions.get(id)
      const statistics = () => answered().then(() => nodes.statisticsOf(partition!))
      return partition?.leader && ({ statistics } as ReturnType<Leaders['find']>)
    },
    hostOf(id) {
      const node = nodes.partitions.get(id)?.leader
      if (node && !hosts.has(node)) hosts.set(node, hostOf(node))
      return node && hosts.get(node)
    },
  }
}

function seededIds(): Random {
  const { below } = randomOf(1, 0)
  const digits = (count: number) => Array.from({ length: count }, () => below(16).toString(16)).join('')
  return { ...systemRandom, uuid: () => [8, 4, 4, 4, 12].map(digits).join('-') }
}

function newTable(partitions: number, random: Random): TableRecord {
  const none = { read: 0, write: 0 }
  return {
    id: random.uuid(),
    name: 'items',
    status: 'CREATING',
    createdAt: 0,
    attributeDefinitions: [{ AttributeName: 'id', AttributeType: 'S' }],
    keySchema: [{ AttributeName: 'id', KeyType: 'HASH' }],
    localIndexes: [],
    globalIndexes: [],
    billingMode: 'PAY_PER_REQUEST',
    throughput: none,
    warmThroughput: none,
    deletionProtection: false,
    tags: [],
    partitions: slices(partitions, random.uuid),
    schemaVersion: 1,
  }
}

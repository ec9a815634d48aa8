/** A simulated API server, wired like process/api-server.ts but without HTTP. */

import { DeletedTables } from '../../../server/cluster/controller/deleted-tables.ts'
import { KeyManager } from '../../../server/cluster/controller/encryption/key-manager.ts'
import { LeaderElection } from '../../../server/cluster/controller/leader-election.ts'
import { type RebalanceIntervals, Rebalancer } from '../../../server/cluster/controller/rebalance/rebalancer.ts'
import { beginResharding, type Cuts } from '../../../server/cluster/controller/resharding/resharding.ts'
import { TableLifecycle } from '../../../server/cluster/controller/table-lifecycle.ts'
import { IdempotencyTokens } from '../../../server/cluster/router/idempotency-tokens.ts'
import { ItemRouter } from '../../../server/cluster/router/item-router.ts'
import { LeaderClient } from '../../../server/cluster/router/leader-client.ts'
import { ClusterStreams } from '../../../server/cluster/router/streams.ts'
import { TableCatalog } from '../../../server/cluster/router/table-catalog.ts'
import { TransactionCoordinator } from '../../../server/cluster/router/transaction-coordinator.ts'
import { PartitionDirectory } from '../../../server/cluster/rpc/directory.ts'
import { remoteReporters } from '../../../server/cluster/rpc/node-client.ts'
import { overNodes } from '../../../server/cluster/state/placement.ts'
import { DEFAULT_POOL } from '../../../server/cluster/state/records.ts'
import { DEFAULT_ACCOUNT } from '../../../server/data/model/account.ts'
import type { TableRecord } from '../../../server/data/model/table.ts'
import { JsonText, type Operation } from '../../../server/gateway/operation.ts'
import type { JsonObject } from '../../../server/gateway/shape/convert.ts'
import { decode } from '../../../server/gateway/shape/decode.ts'
import { peersOf } from '../../../server/main/api/routing.ts'
import { CONTROLLER_ELECTION } from '../../../server/ports/metadata/keys.ts'
import type { BackupServices } from '../../../server/services/backup/services.ts'
import { operations, streamsOperations } from '../../../server/services/dynamodb/operations.ts'
import { Telemetry } from '../../../server/telemetry/telemetry.ts'
import { EARLIER_SERVER } from '../consumers.ts'
import type { Process } from '../environment/process.ts'
import { askerOf } from '../environment/rpc.ts'
import type { World } from '../world.ts'
import { baseOf, REALM } from './base.ts'

// biome-ignore lint/suspicious/noExplicitAny: answers are JSON, looked into by checks alone.
export type Json = any

export type ServerRole = {
  process: Process
  started: Promise<void>
  isUp(): boolean
  /** Handles one request, from JSON to JSON. */
  request(operation: string, input: object): Promise<Json>
  /** Starts a split or merge, as the controller does. */
  reshard(table: string, choose: (table: TableRecord) => Cuts | undefined): Promise<void>
}

/** The intervals are short because runs are short. */
const PACES: RebalanceIntervals = { busyMs: 200, idleMs: 1000, steadyMs: 1000, joinAgainMs: 5000, leadAgainMs: 2000 }

const byName = new Map<string, Operation>([...operations, ...streamsOperations].map(each => [each.name, each]))

export function startServer(process: Process, world: World): ServerRole {
  const base = baseOf(process, world)
  const { metadata, clock, logger, realm, encryption } = base
  const { partitions, replicas, repairAfterMs } = world.options
  const client = askerOf(process, world.network, world.asked)
  const nothing = { leader: () => undefined, replica: () => undefined }
  const leaders = new PartitionDirectory({ metadata, client, zone: 'zone of n0', here: nothing })
  const shared = { ...base, leaders, random: process.identities }
  if (world.options.encryption?.isLate) shared.encryption = undefined
  const placement = overNodes(metadata, replicas, partitions)
  const catalog = new TableCatalog(shared, REALM, placement)
  const remains = new DeletedTables(metadata, realm, clock, logger)
  const tokens = new IdempotencyTokens(shared, REALM, placement)
  const items = new ItemRouter(catalog, leaders, clock, 0)
  const routes = new LeaderClient(catalog, leaders, clock)
  const peers = peersOf(base, partition => leaders.find(partition))
  const transactions = new TransactionCoordinator({ ...shared, routes, peers, tokens })
  const keeping = { placement: { pool: DEFAULT_POOL, replicas, partitions }, repairAfterMs }
  const mover = new Rebalancer({ ...base, reporters: remoteReporters(client) }, { ...keeping, intervals: PACES })
  const lifecycle = new TableLifecycle(metadata, placement, clock, logger)
  const keyDeps = { ...base, reporters: remoteReporters(client), backedUpTables: async () => [] }
  const keyManagers = encryption ? [new KeyManager({ ...keyDeps, encryption })] : []
  const elected = new LeaderElection(base, CONTROLLER_ELECTION, [
    lifecycle,
    tokens,
    remains.cleanup,
    mover,
    ...keyManagers,
  ])
  const streams = new ClusterStreams({ tables: catalog, remains, leaders, clock })
  const database = {
    tables: catalog,
    items,
    transactions,
    encryption,
    now: () => clock.now(),
    uuid: () => process.identities.uuid(),
    soon: (task: () => void) => clock.soon(task),
  }
  const telemetry = new Telemetry(catalog, logger)
  const backup = undefined as unknown as BackupServices
  const start = async () => {
    await base.leaseKeeper.start()
    if (encryption) await encryption.start()
    await leaders.start()
    await catalog.start()
    await remains.start()
    await elected.start()
  }
  const request = async (name: string, input: object) => {
    const operation = byName.get(name)!
    const meter = telemetry.begin(name, name, {})
    const call = { database, streams, backup, region: realm.region, account: DEFAULT_ACCOUNT, requestId: name, meter }
    const answer = await operation.handle(decode(operation.input, input as JsonObject), call)
    return answer === undefined ? {} : JSON.parse(answer instanceof JsonText ? answer.text : JSON.stringify(answer))
  }
  const reshard = async (table: string, choose: (table: TableRecord) => Cuts | undefined) => {
    await catalog.change(table, (current, now) => {
      const cuts = choose(current)
      // The previous version also merges tables with a stream.
      const seen = world.metadata.entries.has(EARLIER_SERVER) ? { ...current, stream: undefined } : current
      const begun = cuts && beginResharding(seen, cuts, () => process.identities.uuid(), now)
      return begun ? { ...begun, stream: current.stream } : current
    })
  }
  let isUp = false
  const started = start().then(() => {
    isUp = true
  })
  return { process, started, isUp: () => isUp, request, reshard }
}

/** Replicates tables between installations. Most of its code is loaded only when it is needed. See README.md. */
import type { BackgroundTask } from '../../base/async/background-task.ts'
import { PartitionEnds } from '../../cluster/consumers/partition-ends.ts'
import { PEER_TARGET, REGION_ADMIN_TARGET } from '../../cluster/state/regions.ts'
import { isGlobal } from '../../data/model/replication-group.ts'
import type { RegionChecks } from '../../gateway/operation.ts'
import { awsJson10 } from '../../gateway/protocols/aws-json.ts'
import { TABLE_PAGES } from '../../gateway/protocols/pages.ts'
import { api, type Server, type StartedService } from '../../gateway/service.ts'
import { REPLICATION, TABLES } from '../../ports/metadata/keys.ts'
import type { CheckDeps } from './checks.ts'
import { Epochs } from './epochs.ts'
import { replicationMetrics } from './metrics.ts'
import { regionsPage } from './regions-page.ts'
import type { Replicator } from './run/replicator.ts'
import type { StartCheckDeps } from './start-check.ts'
import { TIMING, type Timing } from './timing.ts'

export type GlobalTableOptions = { replicationTiming?: Partial<Timing> }

export function globalTables(server: Server, options: GlobalTableOptions): StartedService {
  const timing = { ...TIMING, ...options.replicationTiming }
  let authenticate: typeof import('./peer-api/authenticate.ts').authenticatePeer
  const peerOperations = async () => {
    authenticate = (await import('./peer-api/authenticate.ts')).authenticatePeer
    return Object.values(await import('./peer-api/operations.ts'))
  }
  const json = awsJson10(PEER_TARGET, 'dynamodb')
  // Peers are not users: their keys come from --peers, and their long polls would distort the latency metrics.
  const peerProtocol: typeof json = {
    ...json,
    isUnmetered: true,
    async parse(exchange, content) {
      const input = await json.parse(exchange, content)
      authenticate(server, exchange, content, input)
      return input!
    },
  }
  const ends = new PartitionEnds(server)
  const epochs = new Epochs(server.metadata)
  let replicator: Replicator | undefined
  const load = async () => (replicator ??= new (await import('./run/replicator.ts')).Replicator(server, timing))
  return {
    apis: [
      api({
        protocol: peerProtocol,
        operations: peerOperations,
        callOf: context => ({ server, ends, epochs, context }),
      }),
      api({
        protocol: awsJson10(REGION_ADMIN_TARGET, 'dynamodb'),
        operations: async () => [(await import('./RemoveLostReplica.ts')).removeLostReplica],
        callOf: server.callOf,
      }),
      api({ protocol: TABLE_PAGES, operations: [regionsPage(server)], callOf: server.callOf }),
    ],
    controllerTasks: [whenNeeded(server, load)],
    metrics: replicationMetrics(() => replicator?.reports() ?? []),
  }
}

/** `storageRuns` resolves when a storage node is known to run. */
export async function regionChecks(
  deps: CheckDeps & StartCheckDeps,
  storageRuns?: Promise<void>,
): Promise<RegionChecks> {
  const global = deps.tables.records().filter(table => isGlobal(table))
  const startCheck =
    global.length > 0 ? new (await import('./start-check.ts')).StartCheck(deps, global, storageRuns) : undefined
  return {
    startCheck: table => startCheck?.pending(table),
    regions: () => deps.regions.names(),
    checkNew: async (...request) => (await import('./checks.ts')).checkNewRegion(deps, ...request),
    checkReachable: async table => (await import('./checks.ts')).checkReachable(deps, table),
    checkWriteScaling: async table => (await import('./checks.ts')).checkWriteScaling(deps, table),
    checkDeletable: async (...request) => (await import('./checks.ts')).checkDeletableRegion(deps, ...request),
  }
}

/** The task only watches the metadata until a table is global, or has been. */
function whenNeeded({ metadata }: Server, load: () => Promise<Replicator>): BackgroundTask {
  let term: { unwatch: (() => void)[]; replicator?: Promise<Replicator> } | undefined
  return {
    async start(signal) {
      const own: typeof term = (term = { unwatch: [] })
      for (const prefix of [TABLES, REPLICATION]) {
        const unwatch = await metadata.watch(prefix, changes => {
          if (term !== own) return
          if (changes.some(({ entry }) => entry && (prefix === REPLICATION || entry.value.includes('"group":{'))))
            own.replicator ??= load().then(replicator => (term === own ? replicator.start(signal) : replicator))
          if (prefix === TABLES) void own.replicator?.then(replicator => replicator.poll())
        })
        if (term === own) own.unwatch.push(unwatch)
        else unwatch()
      }
    },
    stop() {
      for (const unwatch of term?.unwatch ?? []) unwatch()
      void term?.replicator?.then(replicator => replicator.stop())
      term = undefined
    },
  }
}

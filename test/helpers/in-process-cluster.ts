/**
 * API servers and storage nodes in the test's process. They communicate over RPC and share the metadata and the logs.
 */
import { type Logger, silent } from '../../server/base/logger.ts'
import { systemRandom } from '../../server/base/random.ts'
import { memoryEngine } from '../../server/engine/store/engines/memory.ts'
import type { RunningNode } from '../../server/main/common.ts'
import { type ServerOptions, startServer } from '../../server/main/server.ts'
import { type RunningStorage, type StorageOptions, startStorage } from '../../server/main/storage-node.ts'
import type { LogStore } from '../../server/ports/log/log.ts'
import { MemoryLogStore } from '../../server/ports/log/memory.ts'
import { LocalMetadata } from '../../server/ports/metadata/local/local.ts'
import type { Metadata } from '../../server/ports/metadata/metadata.ts'
import { awkwardObjects } from './awkward-objects.ts'

type Backend = Partial<Parameters<typeof startStorage>[1]>

export type InProcessCluster = {
  metadata: Metadata
  logs: LogStore
  /** Starts a storage node in a zone of its own; it ends with the world, or before. */
  storage(node: string, options?: Partial<StorageOptions>, backend?: Backend): Promise<RunningStorage>
  server(options?: Partial<ServerOptions>): Promise<RunningNode>
  close(): Promise<void>
}

export function makeCluster(logger: Logger = silent): InProcessCluster {
  const metadata = new LocalMetadata(':memory:', systemRandom)
  const logs = new MemoryLogStore()
  const running: RunningNode[] = []
  const defaults = { host: '127.0.0.1', port: 0, region: 'us-east-1', logger }
  const started = async <T extends RunningNode>(starting: Promise<T>): Promise<T> => {
    const node = await starting
    running.push(node)
    return node
  }
  return {
    metadata,
    logs,
    storage(node, options, backend) {
      const place = { node, zone: `zone of ${node}`, rpcHost: '127.0.0.1', rpcPort: 0 }
      const ground = { engine: memoryEngine, folder: undefined, diskMetrics: undefined }
      const shared = { metadata: lent(metadata), logs: lentLogs(logs) }
      return started(startStorage({ ...defaults, ...place, ...options }, { ...ground, ...shared, ...backend }))
    },
    server(options) {
      const growth = { splitBytes: Number.POSITIVE_INFINITY, splitRate: 0 }
      const settings = { zone: 'elsewhere', partitions: 1, replicas: 3, dataDir: undefined, ...growth }
      return started(
        startServer({ ...defaults, ...settings, aroundObjects: awkwardObjects(), ...options }, lent(metadata)),
      )
    },
    async close() {
      for (const node of running.reverse()) await node.close()
      await metadata.close()
    },
  }
}

/** Wraps the metadata so that closing one node does not close it for the others. */
function lent(metadata: Metadata): Metadata {
  return {
    get: key => metadata.get(key),
    list: prefix => metadata.list(prefix),
    commit: commit => metadata.commit(commit),
    watch: (prefix, listener) => metadata.watch(prefix, listener),
    lease: () => metadata.lease(),
    close: async () => {},
  }
}

function lentLogs(logs: LogStore): LogStore {
  return {
    isRemote: true,
    open: (partition, base) => logs.open(partition, base),
    drop: partition => logs.drop(partition),
    partitions: () => logs.partitions(),
    size: () => logs.size(),
    close: async () => {},
  }
}

import { systemClock } from '../../../server/base/clock.ts'
import { silent } from '../../../server/base/logger.ts'
import { untraced } from '../../../server/base/tracer.ts'
import { indexPartitions } from '../../../server/cluster/state/leaders.ts'
import { LeaseKeeper } from '../../../server/cluster/state/lease-keeper.ts'
import { PartitionHost } from '../../../server/cluster/storage-node/host.ts'
import { noOtherNodes } from '../../../server/engine/replica/node-client.ts'
import { RocksEngine } from '../../../server/engine/store/engines/rocksdb/rocksdb.ts'
import { MemoryLogStore } from '../../../server/ports/log/memory.ts'
import type { LocalMetadata } from '../../../server/ports/metadata/local/local.ts'
import { alone } from '../replica/fakes.ts'

export const ID = '11111111-2222-4333-8444-555555555555'

/** Starts a node with an empty log, as after a restart with a fully trimmed log. */
export async function startHost(
  folder: string,
  metadata: LocalMetadata,
  logs = new MemoryLogStore(),
  childNumber?: number,
) {
  const leaseKeeper = new LeaseKeeper(metadata, systemClock, silent)
  await leaseKeeper.start()
  const engine = new RocksEngine()
  const host = new PartitionHost({
    node: 'local',
    childNumber,
    folder,
    logs,
    metadata,
    leaseKeeper,
    nodeClient: noOtherNodes,
    engine,
    indexes: indexPartitions(() => undefined),
    peers: alone,
    isLed: () => false,
    clock: systemClock,
    tracer: untraced,
    logger: silent,
  })
  await host.start()
  const close = async () => {
    await host.close()
    await engine.close()
    await leaseKeeper.stop()
  }
  return { host, leaseKeeper, close }
}

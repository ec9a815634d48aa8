/** A simulated storage node, assembled like server/main/storage-node.ts. */

import { Shutdown } from '../../../server/base/async/shutdown.ts'
import { type Clock, sleep } from '../../../server/base/clock.ts'
import { NodeCopy } from '../../../server/cluster/recovery/node-copy.ts'
import { ClockExchange } from '../../../server/cluster/rpc/clock-exchange.ts'
import { PartitionDirectory } from '../../../server/cluster/rpc/directory.ts'
import { nodeFacts } from '../../../server/cluster/rpc/methods/recovery.ts'
import type { AnyMethod } from '../../../server/cluster/rpc/methods.ts'
import { remoteNodeClient } from '../../../server/cluster/rpc/node-client.ts'
import type { NodeFacts } from '../../../server/cluster/state/installation/recovery-calls.ts'
import type { PartitionHost } from '../../../server/cluster/storage-node/host.ts'
import { FORMAT } from '../../../server/engine/store/format.ts'
import { createStorageHost } from '../../../server/main/storage/storage-host.ts'
import { slowBackfills, withFeedDetours } from '../builds.ts'
import { journalOf, NO_KEY } from '../disaster.ts'
import { simulatedEngine } from '../environment/engine.ts'
import { SimLogs } from '../environment/logs.ts'
import type { Process } from '../environment/process.ts'
import { answer, askerOf } from '../environment/rpc.ts'
import { storeThreadOf } from '../jobs.ts'
import { inlineVectorThreads } from '../vectors.ts'
import type { World } from '../world.ts'
import { baseOf, lineOf } from './base.ts'

export type StorageRole = {
  process: Process
  clock: Clock
  host: PartitionHost
  /** Resolves when it serves. Errors: FatalError, MetadataUnavailable. */
  started: Promise<void>
  /** Stops the node gracefully, as SIGTERM does. */
  stop(): Promise<void>
  superseded?: Promise<void>
  isUp(): boolean
  isLeaving(): boolean
}

export function startStorage(process: Process, world: World): StorageRole {
  const shutdown = new Shutdown()
  const { name } = process
  const address = `sim://${name}`
  const base = baseOf(process, world, { isStorage: true, address, verify: () => copy.verify() })
  const { metadata, guard } = base
  const copy: NodeCopy = new NodeCopy({ ...base, node: name, file: journalOf(process, world), encryption: NO_KEY })
  const disk = world.disk(name)
  const client = askerOf(process, world.network, world.asked)
  const here = { leader: (id: string) => storage.host.leader(id) }
  const directory = new PartitionDirectory({ metadata, client, clock: base.clock, zone: `zone of ${name}`, here })
  const write: typeof disk.files.write = async (path, chunks) => {
    if (disk.delayMs > 0) await sleep(process.clock, disk.delayMs)
    return disk.files.write(path, chunks)
  }
  const engine = simulatedEngine(disk, process.clock, world.defects)
  const backend = {
    logs: new SimLogs(world.logs, lineOf(process, world, 'log'), world.options.depth),
    engine,
    storeThread: world.options.jobs && storeThreadOf(process, engine, world.options.jobs),
    folder: disk.folder,
    fileSystem: { ...disk.files, write },
    vectorThreads: inlineVectorThreads(base.clock),
    cpu: { limit: () => world.cpuLimit, usedMs: () => process.cpuMs },
    diskMetrics: undefined,
  }
  const nodeClient = remoteNodeClient(client, node => directory.addressOf(node))
  const { build } = world.options
  const find = (partition: string) =>
    build ? withFeedDetours(() => directory.find(partition), process, world) : directory.find(partition)
  const { grace, sweepMs, idleMs, roundTripMs } = world.options
  const idleLimits = idleMs === undefined ? undefined : { idleMs, maxOpen: 2, crowdedMs: idleMs / 2 }
  const options = { node: name, find, nodeClient, sweepMs, grace, roundTripMs }
  const watchPartitions = guard && copy.watchPartitions.bind(copy)
  shutdown.add(() => copy.stop())
  const storage = createStorageHost(base, backend, { ...options, idleLimits, watchPartitions }, shutdown)
  if (build) slowBackfills(storage.host.scheduler, process, build)
  const facts = (): NodeFacts => {
    const files = disk.partitions()
    return { copy: copy.copy, files, logs: [...world.logs.logs.keys()], hasCrashed: world.hasCrashed }
  }
  const clocks = new ClockExchange({ ...base, client, directory })
  const own = [{ ...nodeFacts, call: facts } as AnyMethod, clocks.method]
  const router = { methodFor: (name: string) => own.find(method => method.name === name) }
  const start = async () => {
    if (guard) {
      await copy.load()
      const stopWaiting = answer(process, world.network, address, storage.host, base, router)
      await guard.start()
      if (!(await copy.start(guard, await guard.found))) world.defects.push('current metadata was taken for a snapshot')
      stopWaiting()
    }
    shutdown.add(() => base.leaseKeeper.stop())
    await base.leaseKeeper.start()
    if (base.encryption) await shutdown.start(base.encryption)
    shutdown.add(() => directory.stop())
    shutdown.add(answer(process, world.network, address, storage.host, base, router))
    await directory.start()
    await shutdown.start(clocks)
    await shutdown.start(base.leaseKeeper.eventLoop)
    await storage.start({
      node: name,
      address,
      zone: `zone of ${name}`,
      pool: 'default',
      role: 'storage',
      format: FORMAT,
    })
  }
  let [isUp, isLeaving] = [false, false]
  const started = start().then(() => {
    isUp = true
  })
  const stop = () => {
    isLeaving = true
    return shutdown.run()
  }
  return {
    process,
    clock: base.clock,
    host: storage.host,
    started,
    superseded: guard?.superseded,
    stop,
    isUp: () => isUp,
    isLeaving: () => isLeaving,
  }
}

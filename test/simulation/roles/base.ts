/** The dependencies that all simulated processes share. */

import type { Logger } from '../../../server/base/logger.ts'
import { untraced } from '../../../server/base/tracer.ts'
import { InstallationGuard, type Member } from '../../../server/cluster/state/installation/installation-guard.ts'
import { LeaseKeeper } from '../../../server/cluster/state/lease-keeper.ts'
import { ClusterClock } from '../../../server/cluster/state/time/cluster-clock.ts'
import { DEFAULT_ACCOUNT } from '../../../server/data/model/account.ts'
import type { Common } from '../../../server/gateway/service.ts'
import type { Line } from '../environment/link.ts'
import { SimMetadata } from '../environment/metadata.ts'
import type { Process } from '../environment/process.ts'
import type { World } from '../world.ts'

export const REALM = { account: DEFAULT_ACCOUNT, region: 'test' }
export const INSTALLATION_ID = 'simulated'

/** Returns the process's link to the metadata or the log. */
export function lineOf(process: Process, world: World, place: 'metadata' | 'log'): Line {
  const { network, time, options } = world
  return {
    from: process.name,
    timer: time,
    choices: process.choices,
    delay: () => (network.isCut(process.name, place) ? undefined : (options.latencies?.[place] ?? network.delay())),
    cutMs: () => network.cutMs(process.name, place),
    arrive: task => process.event(task),
  }
}

export function metadataOf(process: Process, world: World): SimMetadata {
  const line = lineOf(process, world, 'metadata')
  return new SimMetadata({ ground: world.metadata, line, clock: process.clock, leaseMs: world.options.leaseMs })
}

/** `guard` is the metadata in runs with a disaster or an upgrade. */
export function baseOf(
  process: Process,
  world: World,
  member?: Partial<Member>,
): Common & { clock: ClusterClock; guard?: InstallationGuard } {
  const { name, revision } = process
  const { disaster, upgrade } = world.options
  const machine = world.machines.get(name) ?? name
  const clock = new ClusterClock(process.clock, { name, machine, isNode: member?.isStorage === true })
  const logger = loggerOf(name, world)
  const direct = metadataOf(process, world)
  const unguarded = upgrade?.viewOf(process, direct) ?? direct
  const identity = { name, identify: async () => INSTALLATION_ID, ...member }
  const guard =
    (disaster ?? upgrade) && new InstallationGuard({ metadata: unguarded, clock, logger, revision }, identity)
  const metadata = guard ?? unguarded
  const leaseKeeper = new LeaseKeeper(metadata, clock, logger)
  const encryption = world.keys?.forProcess({ metadata, clock, logger })
  return {
    guard,
    revision,
    metadata,
    leaseKeeper,
    encryption,
    realm: { ...REALM, region: world.options.region?.name ?? REALM.region },
    clock,
    random: process.identities,
    tracer: untraced,
    requests: undefined,
    logger,
  }
}

/** Returns a logger that keeps the errors of partitions. In a loud run, it also prints everything. */
function loggerOf(name: string, world: World): Logger {
  const say = (level: string) => (fields: object, message: string) => {
    const { err, ...rest } = fields as { err?: Error; partition?: string }
    const { partition } = rest
    if (err && partition)
      world.loggedErrors.set(partition, (world.loggedErrors.get(partition) ?? new Set<string>()).add(err.message))
    if (!world.options.loud) return
    console.log(
      `${world.time.now.toFixed(1).padStart(9)} ${world.options.region?.name ?? ''} ${name} ${level}: ${message} ${JSON.stringify(rest)} ${err?.message ?? ''}`,
    )
  }
  return { debug: () => {}, info: say('info'), warn: say('warn'), error: say('error'), isLevelEnabled: () => false }
}

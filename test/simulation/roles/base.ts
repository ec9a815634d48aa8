/** The dependencies that all simulated processes share. */

import { type Logger, silent } from '../../../server/base/logger.ts'
import { untraced } from '../../../server/base/tracer.ts'
import { LeaseKeeper } from '../../../server/cluster/state/lease-keeper.ts'
import { DEFAULT_ACCOUNT } from '../../../server/data/model/account.ts'
import type { Common } from '../../../server/gateway/service.ts'
import type { Line } from '../environment/link.ts'
import { SimMetadata } from '../environment/metadata.ts'
import type { Process } from '../environment/process.ts'
import type { World } from '../world.ts'

export const REALM = { account: DEFAULT_ACCOUNT, region: 'test' }

/** Returns the process's link to the metadata or the log. */
export function lineOf(process: Process, world: World, place: 'metadata' | 'log'): Line {
  const { network, time, options } = world
  return {
    from: process.name,
    timer: time,
    choices: process.choices,
    delay: () => (network.isCut(process.name, place) ? undefined : (options.latencies?.[place] ?? network.delay())),
    arrive: task => process.event(task),
  }
}

export function baseOf(process: Process, world: World): Common {
  const { clock } = process
  const line = lineOf(process, world, 'metadata')
  const metadata = new SimMetadata({ ground: world.metadata, line, clock, leaseMs: world.options.leaseMs })
  const logger = world.options.loud ? loud(process.name, world) : silent
  const leaseKeeper = new LeaseKeeper(metadata, clock, logger)
  const encryption = world.keys?.forProcess({ metadata, clock, logger })
  return {
    metadata,
    leaseKeeper,
    encryption,
    realm: REALM,
    clock,
    random: process.identities,
    tracer: untraced,
    requests: undefined,
    logger,
  }
}

/** Returns a logger that prints, for debugging a run. */
function loud(name: string, world: World): Logger {
  const say = (level: string) => (fields: object, message: string) => {
    const { err, ...rest } = fields as { err?: Error }
    console.log(
      `${world.time.now.toFixed(1).padStart(9)} ${name} ${level}: ${message} ${JSON.stringify(rest)} ${err?.message ?? ''}`,
    )
  }
  return { debug: () => {}, info: say('info'), warn: say('warn'), error: say('error'), isLevelEnabled: () => false }
}

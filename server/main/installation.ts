/** Ties a starting server or storage node to its installation, and keeps it waiting while etcd holds another one. */

import { hostname } from 'node:os'
import { systemClock } from '../base/clock.ts'
import type { Logger } from '../base/logger.ts'
import { systemRandom } from '../base/random.ts'
import { createInstallation, readInstallation, readStrangers } from '../cluster/state/installation.ts'
import { InstallationGuard, type Member } from '../cluster/state/installation-guard.ts'
import { internalServerError } from '../data/model/errors.ts'
import type { App } from '../gateway/http/message.ts'
import { createStatusApp } from '../gateway/http/status.ts'
import { type Metadata, MetadataLost } from '../ports/metadata/metadata.ts'
import { scraper } from '../telemetry/scrape.ts'
import { installationMetrics } from '../telemetry/service-metrics.ts'
import { type ListenOptions, listen } from './adapters/http-listener.ts'
import { explainUnreachable } from './common.ts'

export type InstallationOptions = {
  /** The ID that etcd must hold. */
  installation?: string
}

type JoinOptions = ListenOptions & {
  metricsTokenFile?: string
  logger: Logger
  /** Opens something for the time of the wait, and returns the function that closes it. */
  whileWaiting?(): Promise<() => Promise<void>>
}

/**
 * Resolves with the guarded metadata once etcd matches. Until then, the process's port reports the problem, and the
 * process stays alive so that it can be monitored. Errors: FatalError.
 */
export async function joinInstallation(
  metadata: Metadata,
  member: Member,
  options: JoinOptions,
): Promise<InstallationGuard> {
  const guard = new InstallationGuard({ metadata, clock: systemClock, logger: options.logger }, member)
  try {
    await guard.start().catch(explainUnreachable)
    if (!guard.isLost()) return guard
    const server = await listen(waitingApp(guard, options), options)
    const close = await options.whileWaiting?.()
    await guard.found
    await close?.()
    await server.close(0)
    return guard
  } catch (error) {
    await guard.close()
    throw error
  }
}

/** A server has no files, so it remembers the ID only while it runs, or through `--installation`. */
export function serverMember(metadata: Metadata, { installation }: InstallationOptions): Member {
  return {
    name: `server ${hostname()} (process ${process.pid})`,
    identify: async () => installation ?? identifyAsNew(metadata),
  }
}

/** A process that remembers nothing accepts etcd's ID, or creates one unless storage nodes miss theirs. */
export async function identifyAsNew(metadata: Metadata): Promise<string | undefined> {
  const isMissed = (await readStrangers(metadata)).some(({ isStorage }) => isStorage)
  return isMissed ? readInstallation(metadata) : createInstallation(metadata, systemRandom.uuid())
}

function waitingApp(guard: InstallationGuard, { metricsTokenFile }: JoinOptions): App {
  const metrics = scraper(installationMetrics(guard))
  const status = createStatusApp({ ready: () => false, metrics, metricsTokenFile })
  const refusal = internalServerError(new MetadataLost().message)
  return {
    async middleware(ctx, next) {
      await status.middleware(ctx, next)
      if (ctx.body !== undefined) return
      ctx.status = refusal.status
      ctx.type = 'application/x-amz-json-1.0'
      ctx.body = refusal.toBody()
    },
  }
}

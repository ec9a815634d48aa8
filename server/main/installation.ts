/** Ties a starting server or storage node to its installation, and keeps it waiting while etcd holds another one. */

import { hostname } from 'node:os'
import { systemClock } from '../base/clock.ts'
import { systemRandom } from '../base/random.ts'
import { createInstallation, readInstallation, readStrangers } from '../cluster/state/installation/installation.ts'
import { InstallationGuard, type Member } from '../cluster/state/installation/installation-guard.ts'
import { listen } from '../gateway/http/listener.ts'
import type { Metadata } from '../ports/metadata/metadata.ts'
import { installationMetrics } from '../telemetry/service-metrics.ts'
import { explainUnreachable } from './common.ts'
import { type WaitOptions, waitingApp } from './waiting.ts'

export type InstallationOptions = {
  /** The ID that etcd must hold. */
  installation?: string
}

type JoinOptions = WaitOptions & {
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
    const server = await listen(waitingApp(guard.reason, installationMetrics(guard), options), options)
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
    name: serverName(),
    identify: async () => installation ?? identifyAsNew(metadata),
  }
}

/** A process that remembers nothing accepts etcd's ID, or creates one unless storage nodes miss theirs. */
export async function identifyAsNew(metadata: Metadata): Promise<string | undefined> {
  const isMissed = (await readStrangers(metadata)).some(({ isStorage }) => isStorage)
  return isMissed ? readInstallation(metadata) : createInstallation(metadata, systemRandom.uuid())
}

export function serverName(pid = process.pid): string {
  return `server ${hostname()} (process ${pid})`
}

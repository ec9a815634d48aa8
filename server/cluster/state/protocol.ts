/**
 * The version floor. Storage nodes and API servers announce a revision of the protocol, and work only with processes of
 * at least the last release's revision. Code therefore never asks what an older process would understand.
 *
 * INV-V3  No process starts beside one below the floor, and no split, merge or job begins while such a process is live.
 *
 * A change that the last release would misread needs a rule: it takes the next revision, and waits until all processes
 * announce that. The next release raises the floor, and deletes the rule with the path that it replaced.
 */

import { NODES, RUNNERS } from '../../ports/metadata/keys.ts'
import type { Metadata } from '../../ports/metadata/metadata.ts'

/** The last release, from which a cluster upgrades without a stop. */
export const FLOOR = { version: '0.7', revision: 14 }

/** The revision that introduced each rule. */
export const RULES: Record<string, number> = {}

export const PROTOCOL = Math.max(FLOOR.revision, ...Object.values(RULES))

/** Names the live processes below the floor. They know no floor, so they do not stop. Errors: MetadataUnavailable. */
export async function outdatedProcesses(metadata: Pick<Metadata, 'list'>): Promise<string[]> {
  const [nodes, servers] = await Promise.all(
    [NODES, RUNNERS].map(async prefix => (await metadata.list(prefix)).filter(({ value }) => isOutdated(value))),
  )
  const names = nodes!.map(({ key }) => `the storage node ${key.slice(NODES.length)}`)
  const { length } = servers!
  return length === 0 ? names : [...names, length === 1 ? 'an API server' : `${length} API servers`]
}

function isOutdated(record: string): boolean {
  const { protocol = 0 } = JSON.parse(record) as { protocol?: number }
  return protocol < FLOOR.revision
}

export function outdatedText(processes: string[]): string {
  return `a version before ${FLOOR.version} runs on ${processes.join(', ')}`
}

/** Errors: an Error that names the processes below the floor; MetadataUnavailable. */
export async function requireFloor(metadata: Pick<Metadata, 'list'>): Promise<void> {
  const outdated = await outdatedProcesses(metadata)
  if (outdated.length > 0) throw new Error(outdatedText(outdated))
}

/**
 * The version floor. Storage nodes and API servers announce a revision of the protocol, and work only with processes of
 * at least the last release's revision. Code therefore never asks what an older process would understand.
 *
 * INV-V3  No process starts beside one below the floor, and no split, merge or job begins while such a process is live.
 *
 * A change that the last release would misread needs a rule: it takes the next revision, and waits until all processes
 * announce that. The next release raises the floor, and deletes the rule with the path that it replaced.
 */

import { NODES, PARTITIONS, REVISION, RUNNERS } from '../../ports/metadata/keys.ts'
import type { Metadata } from '../../ports/metadata/metadata.ts'
import { holdersOf, parsePartition } from './records.ts'

/** The last release, from which a cluster upgrades without a stop. */
export const FLOOR = { version: '0.8', revision: 15 }

/** The revision that introduced each rule. */
export const RULES = {
  'hidden keys': 15,
  'encrypted secrets': 15,
  'wider restores': 15,
  reverts: 15,
  'derived token schemas': 16,
}

export const PROTOCOL = Math.max(FLOOR.revision, ...Object.values(RULES))

/**
 * Whether the upgrade to a rule's revision is complete. It is once every live process announces that revision, and no
 * node with replicas is down, because such a node could return with the last release. The metadata records this, so
 * later outages do not suspend the rule. Errors: MetadataUnavailable; MetadataFull.
 */
export async function isInForce(
  metadata: Pick<Metadata, 'get' | 'list' | 'commit'>,
  rule: keyof typeof RULES,
): Promise<boolean> {
  const revision = RULES[rule]
  const reached = await metadata.get(REVISION)
  if (Number(reached?.value ?? 0) >= revision) return true
  const [nodes, servers] = await Promise.all([metadata.list(NODES), metadata.list(RUNNERS)])
  if ([...nodes, ...servers].some(({ value }) => revisionOf(value) < revision)) return false
  const live = new Set(nodes.map(({ key }) => key.slice(NODES.length)))
  const holders = (await metadata.list(PARTITIONS)).flatMap(({ value }) => holdersOf(parsePartition(value)))
  if (!holders.every(node => live.has(node))) return false
  const guards = [{ key: REVISION, version: reached?.version ?? 0 }]
  const isRecorded = await metadata.commit({ guards, puts: [{ key: REVISION, value: String(revision) }] })
  return isRecorded || isInForce(metadata, rule)
}

/**
 * Whether a process of this revision may still call storage nodes. One that returns after a rule is in force would misread
 * what the others have written since. Errors: MetadataUnavailable.
 */
export async function mayCall(metadata: Pick<Metadata, 'get'>, revision: number): Promise<boolean> {
  return revision >= Number((await metadata.get(REVISION))?.value ?? 0)
}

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
  return revisionOf(record) < FLOOR.revision
}

function revisionOf(record: string): number {
  return (JSON.parse(record) as { protocol?: number }).protocol ?? 0
}

export function outdatedText(processes: string[]): string {
  return `a version before ${FLOOR.version} runs on ${processes.join(', ')}`
}

/** Errors: an Error that names the processes below the floor; MetadataUnavailable. */
export async function requireFloor(metadata: Pick<Metadata, 'list'>): Promise<void> {
  const outdated = await outdatedProcesses(metadata)
  if (outdated.length > 0) throw new Error(outdatedText(outdated))
}

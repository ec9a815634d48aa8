/**
 * The one gate for everything that the last release would misread: records, entries, stores and calls. Each such change
 * is a rule with a revision, and is used only when that revision is in force. docs/internals/rules.md explains how an
 * upgrade gets there, and how to add a rule.
 *
 * Processes work only with those of at least the last release's revision, the floor. Code therefore never asks what an
 * older process would understand.
 *
 * INV-V3  No process starts beside one below the floor, and no split, merge or job begins while such a process is live.
 */

import { NODES, REVISION, RUNNERS } from '../../ports/metadata/keys.ts'
import type { Metadata } from '../../ports/metadata/metadata.ts'

/** The last release, from which a cluster upgrades without a stop. */
export const FLOOR = { version: '0.8', revision: 15 }

/** The revision that introduced each rule. */
export const RULES = { 'derived token schemas': 16 }

export const PROTOCOL = Math.max(FLOOR.revision, ...Object.values(RULES))

/** The revision of a process is `PROTOCOL`. Only a simulated upgrade gives it another one. */
export type OwnRevision = { revision?: number }

/** A rule that has come into force stays so. Errors: MetadataUnavailable. */
export async function isInForce(metadata: Pick<Metadata, 'get'>, rule: keyof typeof RULES): Promise<boolean> {
  return (await revisionInForce(metadata)) >= RULES[rule]
}

/** Errors: MetadataUnavailable. */
export async function revisionInForce(metadata: Pick<Metadata, 'get'>): Promise<number> {
  return Number((await metadata.get(REVISION))?.value ?? 0)
}

/** The caller must know that no process of an earlier revision can act any more. Errors: MetadataUnavailable. */
export async function putInForce(metadata: Pick<Metadata, 'get' | 'commit'>, revision: number): Promise<void> {
  const entry = await metadata.get(REVISION)
  if (Number(entry?.value ?? 0) >= revision) return
  const guards = [{ key: REVISION, version: entry?.version ?? 0 }]
  const isRecorded = await metadata.commit({ guards, puts: [{ key: REVISION, value: String(revision) }] })
  if (!isRecorded) await putInForce(metadata, revision)
}

/** A process that holds a lease. API servers register without a name, so only a storage node has `node`. */
export type LiveProcess = { node?: string; revision: number }

/** Errors: MetadataUnavailable. */
export async function liveProcesses(metadata: Pick<Metadata, 'list'>): Promise<LiveProcess[]> {
  const entries = await Promise.all([metadata.list(NODES), metadata.list(RUNNERS)])
  return entries.flat().map(({ value }) => {
    const { node, protocol = 0 } = JSON.parse(value) as { node?: string; protocol?: number }
    return { node, revision: protocol }
  })
}

export function namesOf(processes: LiveProcess[]): string[] {
  const names = processes.flatMap(({ node }) => (node === undefined ? [] : `the storage node ${node}`))
  const servers = processes.length - names.length
  return servers === 0 ? names : [...names, servers === 1 ? 'an API server' : `${servers} API servers`]
}

/** Names the live processes below the floor. They know no floor, so they do not stop. Errors: MetadataUnavailable. */
export async function outdatedProcesses(metadata: Pick<Metadata, 'list'>): Promise<string[]> {
  return namesOf((await liveProcesses(metadata)).filter(({ revision }) => revision < FLOOR.revision))
}

export function outdatedText(processes: string[]): string {
  return `a version before ${FLOOR.version} runs on ${processes.join(', ')}`
}

/** Errors: an Error that names the processes below the floor; MetadataUnavailable. */
export async function requireFloor(metadata: Pick<Metadata, 'list'>): Promise<void> {
  const outdated = await outdatedProcesses(metadata)
  if (outdated.length > 0) throw new Error(outdatedText(outdated))
}

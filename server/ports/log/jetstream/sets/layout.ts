/**
 * The NATS servers form sets of three, one server per zone, and every stream belongs to one set. The servers of the first
 * set need no tags. Those of an added set have the tags `tavola:added` and `tavola:set-<number>`.
 */
import { createHash } from 'node:crypto'
import type { Address } from '../streams.ts'

export type Layout = {
  /** The sets that keep streams. */
  sets: number[]
  /** Those of them whose servers all run. Only they get further logs and streams. */
  open: number[]
}

export const SET_SIZE = 3
export const FIRST_SET = 1
export const ONE_SET: Layout = { sets: [FIRST_SET], open: [FIRST_SET] }
export const ADDED_TAG = 'tavola:added'

/** Returns the placement tags that select the servers of a set. */
export function tagsOfSet(set: number): string[] {
  return [set === FIRST_SET ? `!${ADDED_TAG}` : `tavola:set-${set}`]
}

/** Chooses a set by rendezvous hashing, so that a change of the sets affects as few names as possible. */
export function setFor(name: string, sets: number[]): number {
  if (sets.length <= 1) return sets[0] ?? FIRST_SET
  const ranks = sets.map(set => createHash('sha256').update(`${set} ${name}`).digest().readUInt32LE())
  return sets[ranks.indexOf(Math.max(...ranks))]!
}

/**
 * Returns the set to which a stream belongs. A shared stream has it in its ID, and the directory is in the first. The
 * others, and those of a set that is gone, are spread by their names.
 */
export function homeOf({ stream, subject }: Address, prefix: string, sets: number[]): number {
  const match = /^\.log\.(?:directory|r\d+(?:s(\d+))?-[\w-]+)\./.exec(subject.slice(prefix.length))
  const named = match ? Number(match[1] ?? FIRST_SET) : undefined
  return named !== undefined && sets.includes(named) ? named : setFor(stream, sets)
}

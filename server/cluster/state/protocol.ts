/**
 * Tells when a rolling upgrade is complete. Some rules must be the same in all processes, so they take effect only when
 * every live storage node and API server has announced that it knows them.
 */

import { validation } from '../../data/model/errors.ts'
import { NODES, RUNNERS } from '../../ports/metadata/keys.ts'
import type { Metadata, MetadataEntry } from '../../ports/metadata/metadata.ts'
import { holdersOf, nodeKey, parsePartition, partitionKey } from './records.ts'

/** The revision that introduced each rule. Processes that announce no revision have revision 0. */
const REVISIONS = {
  /** The id of a shard that comes from a split contains the time of that split. */
  'timed shards': 1,
  'filtered exports': 2,
  'bulk operations': 2,
  'vector indexes': 3,
  'renewed logs': 3,
  'metadata copies': 3,
  'global tables': 4,
  'idle archives': 6,
  /** Logs share streams. */
  'shared streams': 7,
  'logs that change streams': 11,
  'quorum reports': 8,
  /** API servers decode entries for backups and archives. */
  'entries with cells': 9,
  /** Splits clone their parents, several at once, and the table of client tokens is split too. */
  forks: 10,
  /** Storage nodes read and write the items of a batch in one call. */
  batches: 11,
  /** Large backups, restores, imports and exports are shared among the API servers, and use detached stores. */
  'shared jobs': 11,
  /** Storage nodes derive the schemas of a large table's partitions from its record. */
  'shared schemas': 11,
  /** Log ends and capacity reports have keys that the copies of the metadata do not watch. */
  'frequent keys': 11,
  /** The parts of an import report the files that they have read. */
  'accounted imports': 12,
  /** The sealed parents of a merge serve again if it is given up. */
  'reopened parents': 12,
}

export const PROTOCOL = Math.max(...Object.values(REVISIONS))

type Rule = keyof typeof REVISIONS

/** Errors: MetadataUnavailable. */
export async function isKnownEverywhere(metadata: Pick<Metadata, 'list'>, rule: Rule): Promise<boolean> {
  const processes = await Promise.all([metadata.list(NODES), metadata.list(RUNNERS)])
  return processes.flat().every(process => knows(process, rule))
}

/**
 * Whether all live storage nodes know a rule, and none that holds the partition is down. Such a node could return with
 * an older version. Errors: MetadataUnavailable.
 */
export async function isKnownToHolders(
  metadata: Pick<Metadata, 'get' | 'list'>,
  partition: string,
  rule: Rule,
): Promise<boolean> {
  const [nodes, entry] = await Promise.all([metadata.list(NODES), metadata.get(partitionKey(partition))])
  if (!entry || !nodes.every(node => knows(node, rule))) return false
  return holdersOf(parsePartition(entry.value)).every(holder => nodes.some(({ key }) => key === nodeKey(holder)))
}

function knows({ value }: MetadataEntry, rule: Rule): boolean {
  return isKnownTo(JSON.parse(value), rule)
}

export function isKnownTo({ protocol = 0 }: { protocol?: number }, rule: Rule): boolean {
  return protocol >= REVISIONS[rule]
}

/** Refuses a request that older processes could neither run nor describe. Errors: ValidationException. */
export async function requireEverywhere(metadata: Pick<Metadata, 'list'>, rule: Rule): Promise<void> {
  if (await isKnownEverywhere(metadata, rule)) return
  throw validation(`Some servers run a version without ${rule}. Try again when the upgrade is complete.`)
}

/**
 * A store records the newest format that its partition's entries may have. A log entry raises it once every live node
 * can read that format (cluster/storage-node/tasks/format-upgrade.ts). Until then, nodes of different versions share a log.
 */
import { NewerFormatError } from '../../base/fatal-error.ts'

/**
 * The newest format that this version reads. Format 5 added vector indexes and global tables. Format 6 added RocksDB
 * and cells. Format 7 added forks, joint feeds and derived routes.
 */
export const FORMAT = 7

/** A split needs this format to clone its parent. Earlier versions would serve the foreign rows (tables/own-range.ts). */
export const FORK_FORMAT = 7

/** A schema without its routes needs this format. Earlier versions would send no rows to the indexes. */
export const DERIVED_ROUTES_FORMAT = 7

/** From this format on, one entry can carry the index rows of several sources. */
export const JOINT_FEED_FORMAT = 7

/** From this format on, a node keeps its partitions in RocksDB. Earlier ones have SQLite files (conversion/). */
export const ROCKSDB_FORMAT = 6

/** Entries of this format carry their images as cells (../partition/cells.ts). */
export const CELL_FORMAT = 6

/** A schema with a vector index needs this format. Earlier versions would take it for a secondary index. */
export const VECTOR_FORMAT = 5

/** Stamps need this format. Earlier versions would drop them. */
export const STAMP_FORMAT = 5

/** The format of the first release, and the oldest that is read. */
export const FIRST_FORMAT = 4

/**
 * Encrypted entries and SQLite files add this to their format number. Versions without encryption therefore refuse them as
 * too new, and can still read everything else.
 */
export const ENCRYPTED = 1000

/**
 * An entry adds this to its format number if it stores the repeated parts of its index rows once. Only entries that are
 * too large for the memory otherwise do so. As with encryption, a version without this form refuses only these.
 */
export const SHARED_PIECES = 100

/** Throws NewerFormatError if `format` is newer than `maxFormat`. */
export function checkFormat(what: string, format: number, maxFormat: number): void {
  if (format % SHARED_PIECES > maxFormat)
    throw new NewerFormatError(
      `${what} of a newer Tavola (format ${format}, this one reads up to ${maxFormat}). Start the newer one.`,
    )
}

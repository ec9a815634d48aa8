/**
 * A store records the newest format that its partition's entries may have. A log entry raises it once every live node
 * can read that format (cluster/storage-node/tasks/format-upgrade.ts). Until then, nodes of different versions share a log.
 */
import { NewerFormatError } from '../../base/fatal-error.ts'

/** The name of the setting that holds a store's format number. */
export const FORMAT_SETTING = 'format'

/** The newest format that this version reads. */
export const FORMAT = 7

/** Every supported version reads this format. New stores have it, and a leader first raises its partition to it. */
export const BASE_FORMAT = 7

/** Encrypted entries add this to their format number. */
export const ENCRYPTED = 1000

/**
 * An entry adds this to its format number if it stores the repeated parts of its index rows once. Only entries that are
 * too large for the memory otherwise do so. A version without this form refuses only these.
 */
export const SHARED_PIECES = 100

/**
 * A schema with hidden keys adds this to the format number of its entry and of its store. A version that would build
 * their keys in clear text refuses only these.
 */
export const HIDDEN_KEYS = 50

/** Throws NewerFormatError if `format` is newer than `maxFormat`. */
export function checkFormat(what: string, format: number, maxFormat: number): void {
  if (format % HIDDEN_KEYS > maxFormat)
    throw new NewerFormatError(
      `${what} of a newer Tavola (format ${format}, this one reads up to ${maxFormat}). Start the newer one.`,
    )
}

/**
 * The format number of a log entry or a store. It says how the bytes are read, and never whether they may be written:
 * a new form waits for its rule (cluster/state/protocol.ts).
 *
 * INV-V1  A new form is written only when its rule is in force. A replica that meets an unknown number stops, and is
 * not rebuilt.
 */
import { NewerFormatError } from '../../base/fatal-error.ts'

/** The name of the setting that holds a store's format number. */
export const FORMAT_SETTING = 'format'

/** The newest layout. New stores have it, and a leader first raises an older partition to it. */
export const FORMAT = 7

export type Format = {
  /** That of a store is the newest one that its partition's entries may have. */
  layout: number
  /** The store, or the schema in the entry, has hidden keys. */
  hasHiddenKeys?: boolean
  /** The entry stores the repeated parts of its index rows once, because it would be too large for the memory. */
  hasSharedPieces?: boolean
  /** The body of the entry is a ciphertext. */
  isEncrypted?: boolean
}

/** Each flag adds its value to the layout, so an encrypted schema with hidden keys has 7 + 50 + 1000 = 1057. */
const HIDDEN_KEYS = 50
const SHARED_PIECES = 100
const ENCRYPTED = 1000

export function encodeFormat({ layout, hasHiddenKeys, hasSharedPieces, isEncrypted }: Format): number {
  return (
    layout + (hasHiddenKeys ? HIDDEN_KEYS : 0) + (hasSharedPieces ? SHARED_PIECES : 0) + (isEncrypted ? ENCRYPTED : 0)
  )
}

/**
 * An unknown flag remains in the layout, and so makes that too high. `what` begins the message.
 * Errors: NewerFormatError if the layout is above `newest`; TypeError if no version writes such a number.
 */
export function decodeFormat(number: number, what: string, newest = FORMAT): Required<Format> {
  if (!Number.isInteger(number) || number < 0) throw new TypeError('the format number is malformed')
  let layout = number
  const isEncrypted = layout >= ENCRYPTED
  if (isEncrypted) layout -= ENCRYPTED
  const hasSharedPieces = layout >= SHARED_PIECES
  if (hasSharedPieces) layout -= SHARED_PIECES
  const hasHiddenKeys = layout >= HIDDEN_KEYS
  if (hasHiddenKeys) layout -= HIDDEN_KEYS
  if (layout > newest) throw newerFormat(what, number)
  return { layout, hasHiddenKeys, hasSharedPieces, isEncrypted }
}

/** Works like `decodeFormat`, and also refuses the flags that only entries have. */
export function decodeStoreFormat(number: number, what = 'A store is'): Required<Format> {
  const format = decodeFormat(number, what)
  if (format.isEncrypted || format.hasSharedPieces) throw newerFormat(what, number)
  return format
}

function newerFormat(what: string, number: number): NewerFormatError {
  return new NewerFormatError(
    `${what} of a newer Tavola (format ${number}, which this one does not know). Start the newer one.`,
  )
}

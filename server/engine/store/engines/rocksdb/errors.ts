/** Tells the kinds of ../../failure.ts from RocksDB's messages, which are all that the binding passes on. */
import { damageError, stalledError } from '../../failure.ts'

const FULL = /No space left|quota exceeded|Max allowed space/i
const TEMPORARY = /Too many open files|Cannot allocate memory|While lock file|lock hold by/i
const DAMAGE = /Corruption|While pread|While reading file|No such file|Not a directory|Is a directory/i
const REFUSED = /IO error|Read-only file system|Permission denied/i

/** With `isOpening`, the error comes from opening a database read-only, which fails for no other reason than its files. */
export function classified(error: unknown, isOpening = false): Error {
  const { message } = error as Error
  if (FULL.test(message)) return Object.assign(new Error(message), { code: 'ENOSPC' })
  if (TEMPORARY.test(message)) return stalledError(message)
  if (DAMAGE.test(message)) return damageError(message)
  if (REFUSED.test(message)) return Object.assign(new Error(message), { code: 'EIO' })
  return isOpening ? damageError(message) : (error as Error)
}

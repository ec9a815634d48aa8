/** The kinds of failures that callers tell apart. Each is an error's `code`, which also survives a thread's channel. */
import { FatalError } from '../../base/fatal-error.ts'

const DISK = ['ENOSPC', 'EDQUOT', 'EIO', 'EROFS']
/** Some rows cannot be read. */
const DAMAGED = 'DAMAGED'
/** The files are not those of a partition at all. */
const UNRECOGNIZED = 'UNRECOGNIZED'
const STALLED = 'STALLED'

/** The files have lost what was written since their last sync. They must be closed and opened again (INV-F2). */
export class SyncFailed extends Error {
  override name = 'SyncFailed'
  readonly code = 'EIO'

  constructor(path: string, cause: Error) {
    super(`${path} could not be synced (${cause.message})`)
  }
}

/** Whether the disk is full or refuses writes, which concerns all of its files. */
export function isDiskFailure(error: unknown): boolean {
  return DISK.includes(codeOf(error))
}

/** Whether a part of one partition's files is missing, malformed or cannot be read. */
export function isUnreadable(error: unknown): boolean {
  return codeOf(error) === DAMAGED
}

/** Whether one partition's files are unreadable, or are not those of a partition at all. */
export function isDamage(error: unknown): boolean {
  return isUnreadable(error) || codeOf(error) === UNRECOGNIZED
}

/** Whether the files are intact, but cannot be used at the moment. */
export function isStalled(error: unknown): boolean {
  return codeOf(error) === STALLED
}

export function stalledError(message: string): Error {
  return Object.assign(new Error(message), { code: STALLED })
}

export function damageError(message: string): Error {
  return Object.assign(new Error(message), { code: DAMAGED })
}

export function unrecognizedError(message: string): Error {
  return Object.assign(new Error(message), { code: UNRECOGNIZED })
}

/** Returns the error that stops a replica. Only a failed sync is cured by opening the files again. */
export function unreadableStore(path: string, cause: Error): FatalError | SyncFailed {
  if (cause instanceof SyncFailed) return cause
  return new FatalError(`The store ${path} cannot be read: ${cause.message}.`, { cause })
}

function codeOf(error: unknown): string {
  if (!(error instanceof Error)) return ''
  return (error as NodeJS.ErrnoException).code ?? codeOf(error.cause)
}

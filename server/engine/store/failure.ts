/** Classifies the errors of SQLite and the file system. */

const BUSY = 5
const CORRUPT = 11
const NOTADB = 26
/** The primary result codes READONLY, IOERR, FULL and CANTOPEN. */
const DISK = new Set([8, 10, 13, 14])
/** The extended result codes IOERR_READ, IOERR_SHORT_READ and IOERR_CORRUPTFS. */
const FAILED_READ = new Set([266, 522, 8458])
/** The extended result codes IOERR_FSYNC and IOERR_DIR_FSYNC. */
const FAILED_SYNC = new Set([1034, 1290])
const SYSTEM = new Set(['ENOSPC', 'EDQUOT', 'EIO', 'EROFS'])

type Coded = { code?: string; errcode?: number; cause?: unknown }

/** The file may have lost what was written since its last sync. It must be closed and opened again (INV-F2). */
export class SyncFailed extends Error {
  override name = 'SyncFailed'
  readonly code = 'EIO'

  constructor(path: string, cause: Error) {
    super(`${path} could not be synced (${cause.message})`)
  }
}

export function isFailedSync(error: unknown): boolean {
  return (error as NodeJS.ErrnoException).syscall === 'fdatasync' || FAILED_SYNC.has(codesOf(error).errcode ?? 0)
}

/** Whether the disk is full or refuses writes, which concerns all of its files. */
export function isDiskFailure(error: unknown): boolean {
  const { code = '', errcode = 0 } = codesOf(error)
  return SYSTEM.has(code) || (DISK.has(errcode & 0xff) && !FAILED_READ.has(errcode))
}

/** Whether a page of one file is missing, malformed or cannot be read. */
export function isUnreadablePage(error: unknown): boolean {
  const { errcode = 0 } = codesOf(error)
  return (errcode & 0xff) === CORRUPT || FAILED_READ.has(errcode)
}

/** Whether one file has an unreadable page or is not a database at all. */
export function isDamage(error: unknown): boolean {
  return isUnreadablePage(error) || codesOf(error).errcode === NOTADB
}

/** Whether another connection holds a lock on the file. */
export function isLocked(error: unknown): boolean {
  return ((codesOf(error).errcode ?? 0) & 0xff) === BUSY
}

export function lockedError(message: string): Error {
  return Object.assign(new Error(message), { errcode: BUSY })
}

export function damageError(message: string): Error {
  return Object.assign(new Error(message), { errcode: CORRUPT })
}

function codesOf(error: unknown): Coded {
  if (!(error instanceof Error)) return {}
  const { code, errcode, cause } = error as Coded
  return code === undefined && cause !== undefined ? codesOf(cause) : { code, errcode }
}

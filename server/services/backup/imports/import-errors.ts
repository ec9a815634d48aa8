/** Counts and logs the items that an import refuses, and remembers the first one for its FailureMessage. */
import type { Logger } from '../../../base/logger.ts'
import type { JobFailure } from '../../../cluster/jobs/account-jobs.ts'
import type { ImportCounts, ImportRecord } from './imports.ts'

/** `index` counts the items of the file from 0, and `order` those of the whole import. */
export type ItemPlace = { file: string; line: number; index: number; order: number }

/** At most this many errors are logged per import. */
const MAX_LOGGED = 1000
/** A cause may quote a large value, and the message is stored in the metadata. */
const MAX_CAUSE_LENGTH = 500

const WITHHELD = 'The cause may quote the item, so it is not logged. DescribeImport shows the first one.'
const CODE = 'ItemValidationError'
const SOME_FAILED =
  'Some of the items failed validation checks and were not imported. Please check CloudWatch error logs for more details.'

export class ImportErrors {
  readonly #record: ImportRecord
  readonly #counts: ImportCounts
  readonly #logger: Logger
  readonly #isEncrypted: boolean
  #firstItem: { order: number; message: string } | undefined
  #firstFile: string | undefined

  constructor(record: ImportRecord, counts: ImportCounts, logger: Logger, isEncrypted: boolean) {
    this.#record = record
    this.#counts = counts
    this.#logger = logger
    this.#isEncrypted = isEncrypted
  }

  /** Writes run concurrently, so an item may be refused after later ones. */
  refuseItem({ file, line, index, order }: ItemPlace, { message }: Error): void {
    this.#count(file, index, message)
    if (this.#firstItem && this.#firstItem.order < order) return
    this.#firstItem = { order, message: `${SOME_FAILED} First error: ${file}, line ${line}: ${shortened(message)}` }
  }

  /** Records that a file cannot be read from the item at `index` onward. */
  refuseFile(file: string, index: number, cause: string): void {
    this.#count(file, index, cause)
    this.#firstFile ??= `Cannot read ${file}: ${shortened(cause)}`
  }

  /** An unreadable file takes precedence, because more data is missing. */
  failure(): JobFailure | undefined {
    const message = this.#firstFile ?? this.#firstItem?.message
    return message === undefined ? undefined : { code: CODE, message }
  }

  #count(key: string, itemIndex: number, cause: string): void {
    this.#counts.errors += 1
    if (this.#counts.errors > MAX_LOGGED) return
    const { importArn, request } = this.#record
    const itemS3Pointer = { bucket: request.bucket, key, itemIndex }
    const errorMessages = [this.#isEncrypted ? WITHHELD : cause]
    this.#logger.warn({ itemS3Pointer, importArn, errorMessages }, 'an item was not imported')
  }
}

function shortened(cause: string): string {
  return cause.length > MAX_CAUSE_LENGTH ? `${cause.slice(0, MAX_CAUSE_LENGTH).toWellFormed()}...` : cause
}

/** Counts the records of an import, logs those that it refuses, and remembers the first one for its FailureMessage. */
import type { Logger } from '../../../base/logger.ts'
import type { JobFailure } from '../../../cluster/jobs/account-jobs.ts'
import { compareStrings } from '../../../data/model/compare.ts'
import type { ImportPage, RecordPlace } from './import-file.ts'
import type { ImportCounts, ImportRecord } from './imports.ts'

/** What some of an import's files have held. It is plain data, because the parts of an import save it. */
export type Tally = Omit<ImportCounts, 'imported'> & {
  itemBytes: number
  firstItem?: { file: string; index: number; message: string }
  firstFile?: string
}

export type TallyDeps = { logger: Logger; encryption?: { isEnabled: boolean } }

/** About this many errors are logged per import. */
const MAX_LOGGED = 1000
/** A cause may quote a large value, and the message is stored in the metadata. */
const MAX_CAUSE_LENGTH = 500

const WITHHELD = 'The cause may quote the item, so it is not logged. DescribeImport shows the first one.'
const CODE = 'ItemValidationError'
const SOME_FAILED =
  'Some of the items failed validation checks and were not imported. Please check CloudWatch error logs for more details.'

export function newTally(): Tally {
  return { bytes: 0, processed: 0, errors: 0, itemBytes: 0 }
}

export function countsOf(tallies: (Tally | undefined)[]): ImportCounts {
  const sum = (name: 'bytes' | 'processed' | 'errors') => tallies.reduce((sum, tally) => sum + (tally?.[name] ?? 0), 0)
  const [processed, errors] = [sum('processed'), sum('errors')]
  return { bytes: sum('bytes'), processed, imported: processed - errors, errors }
}

/** The tallies are in the order of their files. An unreadable file takes precedence, because more data is missing. */
export function failureOf(tallies: Tally[]): JobFailure | undefined {
  const [message] = [
    ...tallies.flatMap(({ firstFile }) => firstFile ?? []),
    ...tallies.flatMap(({ firstItem }) => firstItem?.message ?? []),
  ]
  return message === undefined ? undefined : { code: CODE, message }
}

export class Tallier {
  readonly tally: Tally
  readonly #record: Pick<ImportRecord, 'importArn' | 'request'>
  readonly #deps: TallyDeps
  readonly #maxLogged: number

  /** The import has this many `parts`, each with a tally of its own. */
  constructor(tally: Tally, record: Pick<ImportRecord, 'importArn' | 'request'>, deps: TallyDeps, parts = 1) {
    this.tally = tally
    this.#record = record
    this.#deps = deps
    this.#maxLogged = Math.ceil(MAX_LOGGED / parts)
  }

  addPage(file: string, { places, refused, textBytes, itemBytes }: ImportPage): void {
    this.tally.bytes += textBytes
    this.tally.itemBytes += itemBytes
    this.tally.processed += places.length + refused.length
    for (const { cause, ...place } of refused) this.refuseItem(file, place, cause)
  }

  /** A leader may refuse an item after later ones. */
  refuseItem(file: string, { line, index }: RecordPlace, cause: string): void {
    this.#count(file, index, cause)
    const first = this.tally.firstItem
    if (first && (compareStrings(first.file, file) || first.index - index) < 0) return
    const message = `${SOME_FAILED} First error: ${file}, line ${line}: ${shortened(cause)}`
    this.tally.firstItem = { file, index, message }
  }

  /** Records that a file cannot be read from the record at `index` onward. */
  refuseFile(file: string, index: number, cause: string): void {
    this.tally.processed += 1
    this.#count(file, index, cause)
    this.tally.firstFile ??= `Cannot read ${file}: ${shortened(cause)}`
  }

  #count(key: string, itemIndex: number, cause: string): void {
    if (++this.tally.errors > this.#maxLogged) return
    const { logger, encryption } = this.#deps
    const { importArn, request } = this.#record
    const itemS3Pointer = { bucket: request.bucket, key, itemIndex }
    const errorMessages = [encryption?.isEnabled ? WITHHELD : cause]
    logger.warn({ itemS3Pointer, importArn, errorMessages }, 'an item was not imported')
  }
}

function shortened(cause: string): string {
  return cause.length > MAX_CAUSE_LENGTH ? `${cause.slice(0, MAX_CAUSE_LENGTH).toWellFormed()}...` : cause
}

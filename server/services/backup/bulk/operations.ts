/** Starts, finds and cancels the bulk operations of one account on behalf of requests. */

import { isDeepStrictEqual } from 'node:util'
import { type AccountJobDeps, jobsPrefix, TOKEN_MS } from '../../../cluster/jobs/account-jobs.ts'
import { changeRecord } from '../../../cluster/jobs/job-record.ts'
import { stampedId } from '../../../cluster/state/records.ts'
import { dynamo, validation } from '../../../data/model/errors.ts'
import type { TableRecord } from '../../../data/model/table.ts'
import { BULK_OPERATIONS, BULK_STARTS } from '../../../ports/metadata/keys.ts'
import { type BulkParameters, type BulkRecord, isRunning } from './records.ts'

const MAX_RUNNING = 5

const MISMATCH =
  'Specified idempotent token was already used with different request parameters within the idempotency window'
/** The missing space is DynamoDB's. Its advice to contact AWS is left out. */
const TOO_MANY =
  'Subscriber limit exceededService quota exceeded You have reached the maximum number of concurrent bulk operations ' +
  `for the selected PerformanceTier, which is ${MAX_RUNNING}. Wait until other jobs finish, and try again.`

export class BulkOperations {
  readonly #deps: AccountJobDeps

  constructor(deps: AccountJobDeps) {
    this.#deps = deps
  }

  /**
   * Registers an operation for the job runner, or returns the one that has the same client token.
   * Errors: IdempotentParameterMismatchException, ResourceInUseException, LimitExceededException, ValidationException.
   */
  async start(table: TableRecord, beginning: Pick<BulkRecord, 'parameters' | 'checkpoint'>): Promise<BulkRecord> {
    const { parameters } = beginning
    const { metadata, clock, random, realm } = this.#deps
    const starts = `${BULK_STARTS}${realm.account}/${realm.region}`
    while (true) {
      const version = (await metadata.get(starts))?.version ?? 0
      const others = await this.list()
      const startedAt = clock.now()
      const earlier = withSameToken(others, parameters, startedAt)
      if (earlier) return earlier
      checkIdle(table, parameters, others.filter(isRunning))
      const id = stampedId(startedAt, random.uuid())
      const about = { id, account: realm.account, tableId: table.id, ...beginning, startedAt }
      const record: BulkRecord = { ...about, status: 'IN_PROGRESS', attempt: 0 }
      const puts = [
        { key: jobsPrefix(BULK_OPERATIONS, realm) + id, value: JSON.stringify(record) },
        { key: starts, value: JSON.stringify(id) },
      ]
      if (await metadata.commit({ guards: [{ key: starts, version }], puts })) return record
    }
  }

  /** Returns the operation that a request with these parameters has started. Errors: IdempotentParameterMismatchException. */
  async findByToken(parameters: BulkParameters): Promise<BulkRecord | undefined> {
    return withSameToken(await this.list(), parameters, this.#deps.clock.now())
  }

  async find(id: string): Promise<BulkRecord | undefined> {
    const entry = await this.#deps.metadata.get(jobsPrefix(BULK_OPERATIONS, this.#deps.realm) + id)
    return entry && (JSON.parse(entry.value) as BulkRecord)
  }

  /** Returns the newest operation first. */
  async list(): Promise<BulkRecord[]> {
    const entries = await this.#deps.metadata.list(jobsPrefix(BULK_OPERATIONS, this.#deps.realm))
    return entries.map(({ value }) => JSON.parse(value) as BulkRecord).reverse()
  }

  /** Returns false if there is no such operation. Errors: ValidationException if it has ended. */
  async cancel(id: string): Promise<boolean> {
    const { metadata, realm } = this.#deps
    const cancelled = await changeRecord<BulkRecord>(metadata, jobsPrefix(BULK_OPERATIONS, realm) + id, record => {
      if (!isRunning(record)) throw validation(`Invalid Request: Operation already in terminal state: ${record.status}`)
      return { ...record, status: 'CANCELLING' }
    })
    return cancelled !== undefined
  }
}

function withSameToken(records: BulkRecord[], parameters: BulkParameters, now: number): BulkRecord | undefined {
  const recent = records.filter(({ startedAt }) => startedAt >= now - TOKEN_MS)
  const earlier = recent.find(record => record.parameters.clientToken === parameters.clientToken)
  if (earlier && !isDeepStrictEqual(earlier.parameters, JSON.parse(JSON.stringify(parameters))))
    throw dynamo('IdempotentParameterMismatchException', MISMATCH)
  return earlier
}

function checkIdle(table: TableRecord, { tier }: BulkParameters, running: BulkRecord[]): void {
  if (table.globalIndexes.some(({ status }) => status === 'CREATING'))
    throw dynamo('ResourceInUseException', 'Table has ongoing index operations, please wait and try again')
  if (running.some(({ tableId }) => tableId === table.id))
    throw dynamo('ResourceInUseException', 'Table has ongoing bulk operations, please wait and try again')
  if (running.filter(({ parameters }) => parameters.tier === tier).length >= MAX_RUNNING)
    throw dynamo('LimitExceededException', TOO_MANY)
}

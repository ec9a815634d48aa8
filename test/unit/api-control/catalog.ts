/** Runs the handlers of table operations on the catalog. No controller runs, so a status stays until `settle`. */

import type { ExecutionContext } from 'ava'
import { until } from '../../../scripts/harness/wait.ts'
import { WatchingCatalog } from '../../../scripts/harness/watching-catalog.ts'
import { type Clock, keepAliveClock, systemClock } from '../../../server/base/clock.ts'
import { silent } from '../../../server/base/logger.ts'
import { systemRandom } from '../../../server/base/random.ts'
import { ClusterStreams } from '../../../server/cluster/router/streams.ts'
import type { Items, TableStatistics, Transactions } from '../../../server/cluster/state/database.ts'
import { tableKey } from '../../../server/cluster/state/records.ts'
import { onOneNode } from '../../../server/cluster/state/tables/placement.ts'
import { DynamoError, validation } from '../../../server/data/model/errors.ts'
import type { TableRecord } from '../../../server/data/model/table.ts'
import type { Operation } from '../../../server/gateway/operation.ts'
import { decode } from '../../../server/gateway/shape/decode.ts'
import type { Structure } from '../../../server/gateway/shape/shape.ts'
import { LocalMetadata } from '../../../server/ports/metadata/local/local.ts'
import type { BackupCall, BackupServices } from '../../../server/services/backup/services.ts'
import { Telemetry } from '../../../server/telemetry/telemetry.ts'

// biome-ignore lint/suspicious/noExplicitAny: answers are JSON, looked into by tests alone.
export type Json = any

export type Catalog = {
  /** Runs an operation as `http/` does, and gives its answer as a client reads it. */
  run<S extends Structure>(operation: Operation<S>, request: object): Promise<Json>
  /** Finishes all work under way: what was CREATING or UPDATING is ACTIVE, what was DELETING is gone. */
  settle(): Promise<void>
  has(name: string): boolean
  /** Returns the stored record. */
  record(name: string): TableRecord
  /** Changes the record directly. */
  put(name: string, change: Partial<TableRecord>): Promise<void>
  setStatistics(statistics: TableStatistics): void
  advance(milliseconds: number): void
}

export const START = Date.UTC(2024, 1, 29, 12, 30, 15, 250)
export const ACCOUNT = '123456789012'
export const ARN = `arn:aws:dynamodb:eu-west-1:${ACCOUNT}:table/`
const REALM = { account: ACCOUNT, region: 'eu-west-1' }

export function openCatalog(): Catalog {
  let now = START
  let ids = 0
  // Timers fire at once, because the catalog would wait in vain for the controller.
  const clock: Clock = { ...systemClock, now: () => now, after: (_, task) => keepAliveClock.after(0, task) }
  const metadata = new LocalMetadata(':memory:', systemRandom)
  const leaders = { find: () => undefined }
  const tables = new WatchingCatalog({ metadata, leaders, clock, random: systemRandom }, REALM, onOneNode('node', 1))
  const started = tables.start()
  const put = async (name: string, change: Partial<TableRecord>) => {
    const value = JSON.stringify({ ...tables.find(name), ...change })
    await metadata.commit({ guards: [], puts: [{ key: tableKey(REALM, name), value }] })
    await tables.refresh(name)
  }
  const remove = async (name: string) => {
    await metadata.commit({ guards: [], deletes: [tableKey(REALM, name)] })
    await until(() => !tables.find(name))
  }
  const call: BackupCall = {
    database: {
      tables,
      isStandIn: true,
      items: undefined as unknown as Items,
      transactions: undefined as unknown as Transactions,
      now: () => now,
      soon: task => void setImmediate(task),
      uuid: () => `00000000-0000-4000-8000-${String(++ids).padStart(12, '0')}`,
    },
    streams: new ClusterStreams({
      tables,
      remains: { list: () => [] },
      leaders,
      clock,
    }),
    backup: {
      backups: {
        requireStore() {
          throw validation('no backup store')
        },
      },
    } as unknown as BackupServices,
    ...REALM,
    requestId: 'R',
    meter: new Telemetry(tables, silent).begin('Test', 'R', {}),
  }
  return {
    async run(operation, request) {
      await started
      const answer = await operation.handle(
        decode(operation.input, copy(request) as Record<string, never>) as never,
        call,
      )
      return answer === undefined ? undefined : copy(answer)
    },
    async settle() {
      for (const record of tables.records())
        await (record.status === 'DELETING' ? remove(record.name) : put(record.name, settled(record)))
    },
    has: name => tables.find(name) !== undefined,
    record: name => tables.find(name)!,
    put,
    setStatistics: figures => void (tables.statistics = async () => figures),
    advance: milliseconds => void (now += milliseconds),
  }
}

function settled(record: TableRecord): Partial<TableRecord> {
  const globalIndexes = record.globalIndexes
    .filter(index => index.status !== 'DELETING')
    .map(index => ({ ...index, status: 'ACTIVE' as const }))
  return { status: 'ACTIVE', globalIndexes }
}

function copy<T>(value: T): T {
  return JSON.parse(JSON.stringify(value)) as T
}

/** The table `T`: hash key `h`, on demand unless the request says otherwise. */
export function simple(request: object = {}): object {
  const isProvisioned = 'ProvisionedThroughput' in request || 'BillingMode' in request
  return {
    TableName: 'Tab',
    AttributeDefinitions: [{ AttributeName: 'h', AttributeType: 'S' }],
    KeySchema: [{ AttributeName: 'h', KeyType: 'HASH' }],
    ...(isProvisioned ? {} : { BillingMode: 'PAY_PER_REQUEST' }),
    ...request,
  }
}

export function definitions(...pairs: string[]): object[] {
  return pairs.map(pair => {
    const [AttributeName, AttributeType] = pair.split(':')
    return { AttributeName, AttributeType }
  })
}

/** `keySchema('a', 'b')`: hash and range; `keySchema('a:HASH', 'b:HASH')`. */
export function keySchema(...elements: string[]): object[] {
  return elements.map((element, i) => {
    const [AttributeName, KeyType = i === 0 ? 'HASH' : 'RANGE'] = element.split(':')
    return { AttributeName, KeyType }
  })
}

export function units(read: number, write: number): object {
  return { ReadCapacityUnits: read, WriteCapacityUnits: write }
}

/** Asserts that `promise` is refused with the code and the message, to the letter. */
export async function refused(t: ExecutionContext, promise: Promise<unknown>, code: string, message: string) {
  const error = await t.throwsAsync(promise, { instanceOf: DynamoError })
  t.deepEqual([error.code, error.message], [code, message])
}

export const INVALID = 'One or more parameter values were invalid: '
export const IN_USE = 'Attempt to change a resource which is still in use: '

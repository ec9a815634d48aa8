/** Trigger runners with shared metadata, fake streams and functions, and a manual clock. */
import { silent } from '../../../server/base/logger.ts'
import { systemRandom } from '../../../server/base/random.ts'
import type { Streams } from '../../../server/cluster/router/streams.ts'
import { LeaseKeeper } from '../../../server/cluster/state/lease-keeper.ts'
import { slices } from '../../../server/cluster/state/tables/table-partitions.ts'
import { streamsOf } from '../../../server/cluster/state/tables/table-streams.ts'
import { rowKey } from '../../../server/data/codec/key.ts'
import { schemaOf, type TableRecord } from '../../../server/data/model/table.ts'
import type { ChangeRow } from '../../../server/engine/partition/command.ts'
import { LocalMetadata } from '../../../server/ports/metadata/local/local.ts'
import { type Commit, type Metadata, MetadataUnavailable } from '../../../server/ports/metadata/metadata.ts'
import { type Messenger, TargetClient } from '../../../server/services/triggers/call/caller.ts'
import { type TriggerRecord, type TriggerSettings, triggerKey } from '../../../server/services/triggers/records.ts'
import { Runner } from '../../../server/services/triggers/runner.ts'
import { TriggerCache } from '../../../server/services/triggers/trigger-cache.ts'
import { ManualClock } from '../../helpers/manual-clock.ts'
import { table } from '../cluster/fixtures.ts'

const PLACE = { account: '1', region: 'r' }
const LABEL = '2024-01-01T00:00:00.000'
const SETTINGS: TriggerSettings = {
  ...{ startingPosition: 'TRIM_HORIZON', batchSize: 1, batchingWindowSeconds: 0, parallelization: 1 },
  ...{ maximumAgeSeconds: -1, maximumRetries: -1, bisect: false, tumblingSeconds: 0, reportsFailures: false },
  ...{ filters: [], limits: {} },
}

/** `refuses` selects commits that fail. `validUntil` is the expiry of the process's lease. */
export type Process = { refuses(commit: Commit): boolean; validUntil: number; stop(): Promise<void> }

export class World {
  readonly clock = new ManualClock()
  readonly metadata = new LocalMetadata(':memory:', systemRandom)
  readonly commits: Commit[] = []
  /** Functions are called by the name of their subject. */
  readonly calls: { process: Process; subject: string }[] = []
  callMs = 0
  /** Tables whose partitions have no leader. */
  readonly headless = new Set<string>()
  readonly #tables = new Map<string, TableRecord>()
  readonly #rows = new Map<string, ChangeRow[]>()

  /** Creates a table with a stream and `changes` changes per partition. */
  addTable(name: string, partitions: number, changes: number): void {
    const stream = { stream: { viewType: 'KEYS_ONLY' as const }, latestStreamLabel: LABEL }
    const record = table({ ...stream, name, partitions: slices(partitions, () => systemRandom.uuid()) })
    this.#tables.set(name, record)
    for (const { id } of record.partitions) {
      const rows = Array.from({ length: changes }, (_, i) => this.#row(record, BigInt(i)))
      this.#rows.set(id, rows)
    }
  }

  addChange(name: string): void {
    const record = this.#tables.get(name)!
    for (const { id } of record.partitions) {
      const rows = this.#rows.get(id)!
      rows.push(this.#row(record, BigInt(rows.length)))
    }
  }

  #row(record: TableRecord, sequence: bigint): ChangeRow {
    const key = rowKey(schemaOf(record).key, { id: { S: 'a' } })
    const nothing = { before: undefined, after: 1, oldImage: undefined, newImage: undefined }
    return { sequence, time: this.clock.now(), byService: false, key, ...nothing }
  }

  /** The trigger is named as its table, and so is the function. */
  async setTrigger(name: string, more: Partial<TriggerRecord>, settings: Partial<TriggerSettings> = {}): Promise<void> {
    const base = { id: name, table: name, label: LABEL, functionName: `nats:${name}`, enabled: true, changedAt: 0 }
    const record: TriggerRecord = { ...base, state: 'Enabled', settings: { ...SETTINGS, ...settings }, ...more }
    await this.metadata.commit({ guards: [], puts: [{ key: triggerKey(PLACE, name), value: JSON.stringify(record) }] })
  }

  async stateOf(name: string): Promise<string> {
    const entry = await this.metadata.get(triggerKey(PLACE, name))
    return (JSON.parse(entry!.value) as TriggerRecord).state
  }

  async start(): Promise<Process> {
    const { clock } = this
    const process: Process = { refuses: () => false, validUntil: Number.POSITIVE_INFINITY, stop: async () => {} }
    const metadata = this.#metadataOf(process)
    const leaseKeeper = new LeaseKeeper(metadata, clock, silent)
    await leaseKeeper.start()
    const triggers = new TriggerCache(metadata, PLACE)
    await triggers.start()
    const caller = new TargetClient({ hosts: [], region: PLACE.region }, this.#functionsOf(process), clock)
    const ports = { metadata, leaseKeeper, triggers, streamsOf: () => this.#streams, callerOf: () => caller, ...PLACE }
    const runner = new Runner({ ...ports, leaders: {}, clock, random: systemRandom, logger: silent })
    await runner.start()
    process.stop = () => runner.stop()
    return process
  }

  #metadataOf(process: Process): Metadata {
    const { metadata, commits } = this
    return {
      get: key => metadata.get(key),
      list: prefix => metadata.list(prefix),
      watch: (prefix, listener) => metadata.watch(prefix, listener),
      close: () => metadata.close(),
      async commit(commit) {
        if (process.refuses(commit)) throw new MetadataUnavailable('no answer')
        commits.push(commit)
        return metadata.commit(commit)
      },
      lease: async () => ({ ...(await metadata.lease()), validUntil: () => process.validUntil }),
    }
  }

  #functionsOf(process: Process): Messenger {
    return {
      ask: async subject => {
        this.calls.push({ process, subject })
        await new Promise<void>(resolve => this.clock.after(this.callMs, resolve))
        return '{}'
      },
    }
  }

  readonly #streams: Streams = {
    list: () => [],
    find: name => streamsOf(this.#tables.get(name)!, this.clock.now())[0],
    shard: async (stream, partition) => {
      if (this.headless.has(stream.table.name)) await new Promise(resolve => this.clock.after(5000, () => resolve(0)))
      if (this.headless.has(stream.table.name)) throw new Error('no leader')
      return this.#stateOf(partition)
    },
    read: async (partition, { from, limit }) => {
      const rows = this.#rows.get(partition)!.slice(Number(from), Number(from) + limit)
      return { ...this.#stateOf(partition), rows, resume: from + BigInt(rows.length) }
    },
  }

  #stateOf(partition: string) {
    return { since: 0n, until: undefined, trimmed: 0n, next: BigInt(this.#rows.get(partition)!.length) }
  }
}

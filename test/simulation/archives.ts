/**
 * Keeps the archive of point-in-time recovery busy during the faults, and restores and exports it once. Afterwards it
 * reads the archive at many times, as restores and exports do.
 */

import { isDeepStrictEqual } from 'node:util'
import { gunzipSync } from 'node:zlib'
import type { Item } from '../../server/data/model/item.ts'
import { ARCHIVES, EXPORTS } from '../../server/ports/metadata/keys.ts'
import type { Metadata } from '../../server/ports/metadata/metadata.ts'
import { getWhole } from '../../server/ports/objects/objects.ts'
import { momentOfArchive } from '../../server/services/backup/archives/archives.ts'
import { withSharedTime } from '../../server/services/backup/archives/latest-time.ts'
import type { ExportRecord } from '../../server/services/backup/exports/exports.ts'
import type { ArchiveRecord } from '../../server/services/backup/records.ts'
import { changesOfPart } from '../../server/services/backup/snapshots/changes.ts'
import { keySchemaOf, type Moment, withKeyring } from '../../server/services/backup/snapshots/state.ts'
import { textsAt } from '../helpers/moments.ts'
import { checkWhole, insist, restore, restoredItems, sleep } from './backup.ts'
import type { Driver } from './driver.ts'
import { EPOCH } from './environment/process.ts'
import type { History } from './history.ts'
import { TABLE } from './requests.ts'
import type { Json, World } from './world.ts'

const RESTORED = 'restored-in-time'
/** Each description asks for a round of the archive. */
const DESCRIBE_MS = 100
/** The number of earlier records, and the number of other times, that are checked. */
const SAMPLES = 8
/** Enough time has passed after this for all clocks to agree, and for the logical clocks to have been overtaken. */
const CATCH_UP_MS = 10 * 60_000

const latestIn = ({ ContinuousBackupsDescription }: Json): number | undefined =>
  ContinuousBackupsDescription.PointInTimeRecoveryDescription.LatestRestorableDateTime

export class Archives {
  readonly #driver: Driver
  readonly #world: World
  /** The records that a restore could have read during the run. */
  readonly #seen = new Map<string, ArchiveRecord>()
  #isOver = false

  constructor(driver: Driver) {
    this.#driver = driver
    this.#world = driver.world
    const PointInTimeRecoverySpecification = { PointInTimeRecoveryEnabled: true }
    driver.ask('UpdateContinuousBackups', { TableName: TABLE, PointInTimeRecoverySpecification })
    driver.settle(
      'the archive begins',
      insist(this.#world, 'DescribeContinuousBackups', { TableName: TABLE }, answer => latestIn(answer) !== undefined),
    )
  }

  /** Resolves when the restore that begins after `at` has ended. */
  async run(at: number): Promise<void> {
    const world = this.#world
    void this.#watch()
    await sleep(world, at)
    const input = { SourceTableName: TABLE, UseLatestRestorableTime: true }
    const attempt = () => restore(world, 'RestoreTableToPointInTime', input, RESTORED).then(() => true)
    // A new archive has nothing to restore until its first snapshot.
    const isEarly = (error: Json) => (error.code === 'InvalidRestoreTimeException' ? false : Promise.reject(error))
    for (let isDone = false; !isDone; await sleep(world, DESCRIBE_MS)) isDone = await attempt().catch(isEarly)
  }

  /** Resolves when the export that begins after `at` has ended. */
  async export(at: number): Promise<void> {
    const world = this.#world
    await sleep(world, at)
    const { TableArn } = (await insist(world, 'DescribeTable', { TableName: TABLE })).Table
    const attempt = () => insist(world, 'ExportTableToPointInTime', { TableArn, S3Bucket: 'bucket' })
    const isEarly = (error: Json) => (error.code === 'InvalidExportTimeException' ? false : Promise.reject(error))
    await untilInWorld(world, () => attempt().catch(isEarly))
    await untilInWorld(world, () => this.#exports().every(({ status }) => status !== 'IN_PROGRESS'))
  }

  /** A request without an answer may have begun a further export. */
  #exports(): ExportRecord[] {
    return this.#world.metadata.list(EXPORTS).map(({ value }) => JSON.parse(value))
  }

  async #checkExport({ result, failure, archive, request }: ExportRecord): Promise<void> {
    if (!result) throw new Error(`an export has failed: ${failure?.message}`)
    const read = (name: string) => getWhole(this.#world.objects, name)
    const linesOf = (bytes: Buffer): Json[] =>
      String(bytes)
        .split('\n')
        .slice(0, -1)
        .map(line => JSON.parse(line))
    const rows: [string, Item][] = []
    for (const { dataFileS3Key } of linesOf(await read(result.manifest.replace('summary', 'files'))))
      for (const { Item } of linesOf(gunzipSync(await read(dataFileS3Key)))) rows.push([Item.p.S, Item])
    const items = await this.#itemsAt(this.#records().find(({ id }) => id === archive.archive)!, request.time)
    if (rows.length !== items.size || result.items !== items.size || !isDeepStrictEqual(new Map(rows), items))
      throw new Error(`the export at ${request.time} differs from the archive`)
  }

  async #watch(): Promise<void> {
    while (!this.#isOver) {
      await insist(this.#world, 'DescribeContinuousBackups', { TableName: TABLE })
      for (const record of this.#records()) this.#seen.set(`${record.id} ${record.latest}`, record)
      await sleep(this.#world, DESCRIBE_MS)
    }
  }

  #records(): ArchiveRecord[] {
    const { metadata } = this.#world
    const valueAt = (key: string) => metadata.entries.get(key)?.value
    const records = metadata.list(ARCHIVES).map(({ value }) => withSharedTime(JSON.parse(value), valueAt))
    return records.filter(({ bases }) => bases.length > 0)
  }

  /** Ends the additional rounds. */
  stop(): void {
    this.#isOver = true
  }

  /** Call this when the cluster has recovered. The clients have worked from `begin` to `end`, in virtual time. */
  check(history: History, begin: number, end: number): void {
    const driver = this.#driver
    checkWhole('the table that was restored to a time', restoredItems(driver, RESTORED), history)
    const now = EPOCH + this.#world.time.now
    const isCurrent = (answer: Json) => latestIn(answer)! * 1000 > now && latestIn(answer)! * 1000 < now + CATCH_UP_MS
    const describing = insist(this.#world, 'DescribeContinuousBackups', { TableName: TABLE }, isCurrent)
    driver.settle('the archive has reached the true time', describing, CATCH_UP_MS)
    for (const record of this.#records())
      driver.settle('the archive is read', this.#checkArchive(record, history, EPOCH + begin, EPOCH + end))
    for (const record of this.#exports()) driver.settle('the export is read', this.#checkExport(record))
    history.count('archive checked')
  }

  async #checkArchive(record: ArchiveRecord, history: History, begin: number, end: number): Promise<void> {
    const choices = this.#world.random(6)
    const earlier = [...this.#seen.values()].filter(({ id, latest }) => id === record.id && covers(record, latest))
    for (const then of earlier.filter(() => choices.chance(SAMPLES / earlier.length))) {
      const items = await this.#itemsAt(then, then.latest)
      checkWhole(`the archive at its latest time ${then.latest}`, items, history)
      if (!isDeepStrictEqual(items, await this.#itemsAt(record, then.latest)))
        throw new Error(`the archive has gained writes before its latest time ${then.latest}`)
    }
    const drawn = Array.from({ length: SAMPLES }, () => Math.floor(begin + choices.next() * (end - begin)))
    const times = drawn.filter(time => covers(record, time) && covers(record, time + 1)).sort((a, b) => a - b)
    let before: { time: number; items: Map<string, Item> } | undefined
    for (const time of times) {
      const items = await this.#itemsAt(record, time)
      checkWhole(`the archive at ${time}`, items, history)
      if (before && !record.gaps) {
        await this.#applyChanges(before.items, record, before.time + 1, time + 1)
        if (!isDeepStrictEqual(before.items, items))
          throw new Error(`the archive's changes from ${before.time} to ${time} lead to other items`)
      }
      before = { time, items }
    }
  }

  async #momentOf(record: ArchiveRecord, time: number, from?: number): Promise<Moment> {
    const { objects, keys } = this.#world.servers.get('s0')!.backupStore()
    const metadata = { get: async key => ({ key, value: JSON.stringify(record), version: 1 }) } as Metadata
    const archive = { tableId: record.tableId, archive: record.id }
    return withKeyring(await momentOfArchive({ metadata, objects }, archive, time, from), keys)
  }

  async #itemsAt(record: ArchiveRecord, time: number): Promise<Map<string, Item>> {
    return new Map((await textsAt(await this.#momentOf(record, time))).map(named))
  }

  /** Applies an incremental export. */
  async #applyChanges(items: Map<string, Item>, record: ArchiveRecord, from: number, to: number): Promise<void> {
    const moment = await this.#momentOf(record, to, from)
    const { parts } = moment.manifest
    for (const part of parts)
      for await (const { before, after } of changesOfPart(moment, part, keySchemaOf(moment), from)) {
        const [name] = named((before ?? after)!)
        if (!isDeepStrictEqual(items.get(name), before && named(before)[1]))
          throw new Error(`the archive's change of ${name} from ${from} has a wrong old image`)
        if (after === undefined) items.delete(name)
        else items.set(...named(after))
      }
  }
}

function named(json: string): [name: string, item: Item] {
  const item = JSON.parse(json) as Item
  return [item.p!.S!, item]
}

function covers({ bases, latest, gaps = [] }: ArchiveRecord, time: number): boolean {
  return bases[0]!.time <= time && time <= latest && !gaps.some(({ from, to }) => from < time && time < to)
}

/** Waits in virtual time, which the helpers of real tests cannot do. */
async function untilInWorld(world: World, check: () => unknown): Promise<void> {
  if (await check()) return
  await sleep(world, DESCRIBE_MS)
  await untilInWorld(world, check)
}

/** A partition that is archived round by round. */

import { abortedWhen, NEVER_ABORTED } from '../../../server/base/async/signal.ts'
import { silent } from '../../../server/base/logger.ts'
import { systemRandom } from '../../../server/base/random.ts'
import type { Tables } from '../../../server/cluster/state/database.ts'
import { EndJournal } from '../../../server/cluster/storage-node/calls/end-journal.ts'
import type { TableRecord } from '../../../server/data/model/table.ts'
import { ARCHIVES } from '../../../server/ports/metadata/keys.ts'
import { LocalMetadata } from '../../../server/ports/metadata/local/local.ts'
import { ArchiveJob } from '../../../server/services/backup/archives/archive-job.ts'
import { momentOfArchive } from '../../../server/services/backup/archives/archives.ts'
import type { ArchiveRecord } from '../../../server/services/backup/records.ts'
import { AwkwardStore } from '../../helpers/awkward-objects.ts'
import { parallelismOn } from '../jobs/parallelism.ts'
import { item, N, put } from '../partition/fixtures.ts'
import { all, given, tableRecord, textsAt } from './fixtures.ts'

export const DAYS = 2
export const realm = { account: '123456789012', region: 'r' }

const isBase = ({ key }: { key: string }) => key.startsWith('base/')

/** With `holdsBases`, a round leaves the base that it asks for to `bases`. */
export async function archived({ tellsEnds = false, holdsBases = false } = {}) {
  const world = await given(true)
  const journal = new EndJournal(world.clock)
  const host = {
    ends: (since: number) => journal.answer([{ id: table.partitions[0]!.id, leader: world.leader }], since),
  }
  if (tellsEnds) world.leaders.hostOf = () => host
  const table = tableRecord({ pointInTimeRecovery: { id: 'archive-1', since: 0, days: DAYS } })
  const tables = new Map<string, TableRecord>([[table.name, table]])
  const metadata = new LocalMetadata(':memory:', systemRandom)
  const objects = new AwkwardStore()
  const deps = {
    ...{ metadata, objects, leaders: world.leaders, clock: world.clock, logger: silent, random: systemRandom, realm },
    parallelism: parallelismOn(metadata),
    poll() {},
    tables: {
      list: () => [...tables.keys()],
      find: (name: string) => tables.get(name),
      latest: async (name: string) => tables.get(name),
      change: async (name, change) => tables.set(name, change(tables.get(name)!, world.clock.now())).get(name),
    } as Tables,
  }
  let job = new ArchiveJob(deps, 1)
  const restart = () => (job = new ArchiveJob(deps, 1))
  let elapsed = 0
  /** Advances the clock and runs the due tasks. */
  const round = async (stopped = () => false) => {
    elapsed += 1_000_000
    world.clock.monotonic = () => elapsed
    for (const task of await job.tasks()) if (!isBase(task)) await task.run(abortedWhen(stopped), () => {})
    if (!holdsBases) await Promise.all(await bases())
  }
  /** Starts the bases that are due. */
  const bases = async () => (await job.tasks()).filter(isBase).map(task => task.run(NEVER_ABORTED, () => {}))
  const record = async () => {
    const [entry] = await metadata.list(ARCHIVES)
    return JSON.parse(entry!.value) as ArchiveRecord
  }
  const at = async (time: number, archive = 'archive-1') =>
    (await textsAt(await momentOfArchive({ metadata, objects }, { tableId: table.id, archive }, time))).sort()
  const names = async () => (await all(objects.list(''))).map(({ name }) => name).sort()
  return { ...world, deps, tables, metadata, objects, round, bases, restart, record, at, names }
}

/** Runs rounds with writes between them, and returns the table's rows at each time. */
export async function live(world: Awaited<ReturnType<typeof archived>>, rounds: number, step: number) {
  const history: { time: number; rows: string[] }[] = []
  for (let i = 0; i < rounds; i++) {
    // The entries outgrow the base in each round, which produces many bases.
    for (let j = 0; j < 30; j++) await world.leader.write(put(item('a', j % 3, { n: N(i * 100 + j) })))
    const time = world.clock.now()
    history.push({ time, rows: [...(await world.was(at => at <= time)).values()].sort() })
    await world.round()
    world.clock.time += step
  }
  return history
}

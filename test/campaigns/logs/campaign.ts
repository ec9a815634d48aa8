/**
 * Writers depose each other while the log's servers are killed, frozen and wiped. Every acknowledged entry must stay at
 * its position, no deposed writer may append after its successor, and followers must see the same log.
 */
import { setTimeout as sleep } from 'node:timers/promises'
import { type Random, randomOf } from '../../../scripts/harness/random.ts'
import { until } from '../../../scripts/harness/wait.ts'
import type { LogStore, Position } from '../../../server/ports/log/log.ts'
import { LogFollower } from './follower.ts'
import { AppendLedger, check } from './ledger.ts'
import { FAULTS, type Fault, type Subject } from './subjects.ts'
import { LogWriter } from './writer.ts'

export type LogCampaign = {
  /** A cluster of the campaign's own. */
  subject: Subject
  /** The faults to inject in order, or a number of random ones. */
  faults: Fault[] | number
  seed: number
  report(line: string): void
}

export type LogResult = { acknowledged: number; refused: number; deposed: number }

const PARTITIONS = 3
const PEACE_MS = 500
const RECOVERY_MS = 60_000

/** Errors: something acknowledged is lost, something is out of order, or a log does not come back. */
export async function runLogCampaign({ subject, faults, seed, report }: LogCampaign): Promise<LogResult> {
  const random = randomOf(seed, 0)
  const ledgers = Array.from({ length: PARTITIONS }, () => new AppendLedger())
  const stores = await Promise.all([subject.open(), subject.open(), subject.open()])
  const writers = ledgers.flatMap((ledger, i) =>
    stores.slice(0, 2).map((store, j) => new LogWriter(store, ledger, randomOf(seed, 1 + 2 * i + j))),
  )
  const followers = ledgers.map(({ partition }) => new LogFollower(stores[2]!, partition))
  const [writing, following] = [writers, followers].map(all => Promise.all(all.map(each => each.run())))
  // A failure shows where it is awaited.
  for (const running of [writing!, following!]) running.catch(() => {})
  try {
    await sleep(PEACE_MS)
    for (const fault of planOf(faults, random)) {
      await Promise.race([play(subject, fault, random.below(3), ledgers, report), writing, following])
    }
    for (const writer of writers) writer.stop()
    await writing
    await verify(subject, ledgers, followers)
    return resultOf(ledgers)
  } finally {
    for (const each of [...writers, ...followers]) each.stop()
    await Promise.allSettled([writing, following])
    await Promise.allSettled(stores.map(store => store.close()))
    await subject.remove()
  }
}

function planOf(faults: Fault[] | number, random: Random): Fault[] {
  return typeof faults === 'number' ? Array.from({ length: faults }, () => random.pick(FAULTS)) : faults
}

async function play(
  subject: Subject,
  fault: Fault,
  server: number,
  ledgers: AppendLedger[],
  report: LogCampaign['report'],
): Promise<void> {
  for (const ledger of ledgers) ledger.takeStall()
  const before = resultOf(ledgers)
  await subject.hurt(server, fault)
  await recovered(ledgers)
  const stall = Math.round(Math.max(...ledgers.map(ledger => ledger.takeStall())))
  const after = resultOf(ledgers)
  const [acknowledged, refused] = [after.acknowledged - before.acknowledged, after.refused - before.refused]
  const what = `${acknowledged} acknowledged, ${refused} refused, longest stall of a partition ${stall} ms`
  report(`${subject.name}: ${fault} of server ${server}: ${what}`)
}

/** Resolves when something more was acknowledged in every partition. Errors: not within a minute. */
async function recovered(ledgers: AppendLedger[]): Promise<void> {
  const before = ledgers.map(({ acknowledged }) => acknowledged.size)
  const isBack = (ledger: AppendLedger, i: number) => ledger.acknowledged.size > before[i]! + 10
  await until(() => ledgers.every(isBack), RECOVERY_MS)
}

/** Reads the logs through a new store after a restart of all servers. */
async function verify(subject: Subject, ledgers: AppendLedger[], followers: LogFollower[]): Promise<void> {
  await subject.killAll()
  const store = await subject.open()
  try {
    for (const [i, ledger] of ledgers.entries()) {
      const entries = await readAll(store, ledger.partition)
      check(ledger, entries)
      await followers[i]!.reaches(entries.size, RECOVERY_MS)
      for (const [position, text] of followers[i]!.seen)
        if (entries.get(position) !== text) throw new Error(`a follower has seen something else at ${position}`)
    }
  } finally {
    await store.close()
  }
}

async function readAll(store: LogStore, partition: string): Promise<Map<Position, string>> {
  const log = await store.open(partition, 0)
  const entries = new Map<Position, string>()
  for (let at = 0; at < log.end(); ) {
    for (const { position, bytes } of await log.read(at, 4_000_000)) {
      entries.set(position, Buffer.from(bytes).toString())
      at = position
    }
  }
  return entries
}

function resultOf(ledgers: AppendLedger[]): LogResult {
  const sum = (count: (ledger: AppendLedger) => number) => ledgers.reduce((sum, ledger) => sum + count(ledger), 0)
  return {
    acknowledged: sum(({ acknowledged }) => acknowledged.size),
    refused: sum(({ refused }) => refused),
    deposed: sum(({ deposed }) => deposed),
  }
}

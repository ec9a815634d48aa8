/**
 * A cluster of a release is killed during writes and jobs, and this version then opens everything. It is asked only
 * through its API. Each `prepare` function writes with the release, and returns the check for this version.
 */
import type { ExecutionContext } from 'ava'
import { eventually, until, waitFor } from '../../../scripts/harness/wait.ts'
import { protect } from '../../api/backups.ts'
import { type Event, Mappings } from '../../api/mappings.ts'
import { Receiver } from '../../helpers/receiver.ts'
import { type HeldJob, startBackup, startHeldJobs } from './jobs.ts'
import { freezeDuringWork } from './moment.ts'
import { ORDERS, Orders } from './orders.ts'
import { type Setup, type Site, startSite } from './site.ts'
import { grow, partitionsOf, STREAM, splitFrom } from './splits.ts'
import { active, contentsOf, create, describe, type Item, itemsOf, read } from './tables.ts'
import { Writers } from './writers.ts'

/** The jobs of the large table exceed 1 MiB, also after compression. From 0.5 on, they run as parallel parts. */
const SOURCES = { small: itemsOf('small', 60), large: itemsOf('large', 1200, 2000) }
const EVENTS = 'events'

export async function openAfterKill(t: ExecutionContext, setup: Setup): Promise<void> {
  const site = await startSite(t, setup)
  const { db } = site
  const writeOrders = async () => {
    const orders = await Orders.create(site)
    const writers = new Writers(t, site.cluster.endpoints, ORDERS)
    await until(() => writers.acknowledged > 20)
    await orders.follow()
    return { orders, writers }
  }
  const [{ orders, writers }, checkEvents, checkAccount, ...held] = await Promise.all([
    writeOrders(),
    prepareEvents(t, site),
    setup.isSecured ? prepareAccount(t, site) : undefined,
    holdJobs(site, 'small', SOURCES.small),
    holdJobs(site, 'large', SOURCES.large),
  ])
  const jobs = held.flat()
  for (const job of jobs) t.true(await job.isRunning(), `${job.name} has ended before the kill`)
  const tables = { growing: ORDERS, grow: () => orders.grow(), indexed: 'large', quiet: EVENTS }
  const { split, index, logged } = await freezeDuringWork(site, tables)
  writers.stop()
  t.log(`It is killed after ${writers.acknowledged} acknowledged writes, while a split is ${split.phase}.`)

  await site.upgrade()
  await orders.checkOpened(t, writers)
  const checkSources = async () => {
    await active(db, 'large')
    await eventually(() => read(db, 'large', index), contentsOf(SOURCES.large))
    for (const [name, items] of Object.entries(SOURCES)) t.deepEqual(await read(db, name), contentsOf(items), name)
  }
  await Promise.all([
    ...jobs.map(async job => t.deepEqual(await job.result(), job.expected, job.name)),
    checkSources(),
    checkEvents(logged),
    checkAccount?.(),
    orders.checkContinued(t, writers, split.partitions),
  ])
}

/** Creates a table with an archive and a finished backup. Its further jobs wait at the gate. */
async function holdJobs(site: Site, table: string, items: Item[]): Promise<HeldJob[]> {
  await create(site.db, table, items)
  await protect(site.db, table)
  const backup = await startBackup(site, table)
  await waitFor(`${backup.name} ends`, async () => !(await backup.isRunning()))
  const jobs = await startHeldJobs(site, table, items, backup.arn)
  for (const job of jobs) await waitFor(`${job.name} waits at the gate`, job.isHeld)
  return jobs
}

/** This table has a trigger, which must continue from its checkpoints. This version splits it. */
async function prepareEvents(t: ExecutionContext, site: Site): Promise<(logged: Item) => Promise<void>> {
  const receiver = await Receiver.start()
  t.teardown(() => receiver.close())
  const delivered = () => receiver.bodies<Event>().flatMap(({ Records }) => Records.map(r => r.dynamodb.Keys.pk.S))
  const first = itemsOf('first', 10)
  const { LatestStreamArn: EventSourceArn } = await create(site.db, EVENTS, first, STREAM)
  await new Mappings(site.cluster.endpoints[0]!).make(t, { EventSourceArn, FunctionName: receiver.url })
  await until(() => new Set(delivered()).size === first.length)
  return async logged => {
    const before = await partitionsOf(site, EVENTS)
    const items = [...first, logged, ...(await grow(site, EVENTS, first))]
    await splitFrom(site, EVENTS, before)
    t.deepEqual(await read(site.db, EVENTS), contentsOf(items), 'the table with an entry that no store had applied')
    await until(() => new Set(delivered()).size === items.length)
    const early = delivered().filter(key => key.startsWith('first'))
    t.is(early.length, first.length, 'the trigger has repeated records from before its checkpoints')
  }
}

/** The second account has a table whose name the default account uses too. */
async function prepareAccount(t: ExecutionContext, { team }: Site): Promise<() => Promise<void>> {
  const items = itemsOf('team', 10)
  const { TableArn } = await create(team, 'small', items)
  return async () => {
    t.deepEqual((await team.listTables({})).TableNames, ['small'])
    t.is((await describe(team, 'small')).TableArn, TableArn)
    t.deepEqual(await read(team, 'small'), contentsOf(items))
  }
}

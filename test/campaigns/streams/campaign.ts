/**
 * Writes to a real process, kills it at random moments and restarts it. Replaying the stream must reproduce the table
 * exactly, including TTL deletions, without duplicate or missing changes.
 */
import { setTimeout as sleep } from 'node:timers/promises'
import { fileURLToPath } from 'node:url'
import { isDeepStrictEqual } from 'node:util'
import { spawnTavola, type TavolaProcess } from '../../../scripts/harness/process.ts'
import { type Random, randomOf } from '../../../scripts/harness/random.ts'
import { waitFor } from '../../../scripts/harness/wait.ts'
import type { Item } from '../../../server/data/model/item.ts'
import { makeTempFolder } from '../../helpers/temp.ts'
import { type Api, apiOf, createTable } from '../crash/api.ts'
import { Consumer, changesOf, nameOf, shardsOf } from './consumer.ts'
import { TABLE, Writer } from './writer.ts'

export type StreamCampaign = { rounds: number; seed: number; writers?: number; report(line: string): void }

const MAIN = fileURLToPath(new URL('main.ts', import.meta.url))

const attribute = (name: string, type = 'S') => ({ AttributeName: name, AttributeType: type })
const key = (name: string, type = 'HASH') => ({ AttributeName: name, KeyType: type })
const CREATE = {
  TableName: TABLE,
  BillingMode: 'PAY_PER_REQUEST',
  AttributeDefinitions: [attribute('pk'), attribute('sk', 'N'), attribute('category')],
  KeySchema: [key('pk'), key('sk', 'RANGE')],
  GlobalSecondaryIndexes: [
    { IndexName: 'ByCategory', KeySchema: [key('category')], Projection: { ProjectionType: 'KEYS_ONLY' } },
  ],
  StreamSpecification: { StreamEnabled: true, StreamViewType: 'NEW_AND_OLD_IMAGES' },
}
const TIME_TO_LIVE = { TableName: TABLE, TimeToLiveSpecification: { Enabled: true, AttributeName: 'expires' } }

const SETTLE_MS = 15_000

/** So small that partitions are split again and again. */
const GROWING = ['--partitions', '2', '--split-bytes', '1500']

/** Resolves with how many changes there were, and how many of them because items had expired. */
export async function runStreamCampaign(options: StreamCampaign): Promise<{ changes: number; expired: number }> {
  const { rounds, seed, writers: count = 6, report } = options
  const folder = await makeTempFolder()
  const choices = randomOf(seed, 0)
  const writers = Array.from({ length: count }, (_, id) => new Writer(id, randomOf(seed, id + 1)))
  let consumer: Consumer | undefined
  for (let round = 1; round <= rounds + 1; round++) {
    const server = await spawnTavola(['--data-dir', folder.path, ...GROWING], { main: MAIN })
    const api = apiOf(server.endpoint)
    try {
      consumer ??= new Consumer(await begin(api))
      const taken = await checkStream(api, consumer, writers)
      if (round > rounds) await checkAnew(api, consumer)
      else report(`round ${round}: ${taken} changes so far, ${consumer.expired} of them expiries`)
      if (round <= rounds) await writeAndKill(api, writers, consumer, choices, server)
      else await server.kill()
    } catch (error) {
      await server.kill('SIGKILL')
      const where = `round ${round} of seed ${seed} (data kept in ${folder.path})`
      throw new Error(`${where}: ${(error as Error).message}\n${server.stderr()}`)
    }
  }
  await folder.remove()
  return { changes: changesSeen(consumer!), expired: consumer!.expired }
}

/** @returns the stream's ARN */
async function begin(api: Api): Promise<string> {
  const { TableDescription } = (await createTable(api, CREATE)) as never as {
    TableDescription: { LatestStreamArn: string }
  }
  await api('UpdateTimeToLive', TIME_TO_LIVE)
  return TableDescription.LatestStreamArn
}

async function writeAndKill(
  api: Api,
  writers: Writer[],
  consumer: Consumer,
  choices: Random,
  server: TavolaProcess,
): Promise<void> {
  let stopped = false
  const work = Promise.all(writers.map(writer => writer.run(api, () => stopped)))
  const end = sleep(choices.between(50, 1500))
  await Promise.race([end, work])
  // A change that was read is never taken back.
  if (choices.chance(0.5)) await consumer.read(api)
  await server.kill('SIGKILL')
  stopped = true
  await work
}

/** Checks that the copy equals the table and that every write produced the expected number of records. */
async function checkStream(api: Api, consumer: Consumer, writers: Writer[]): Promise<number> {
  let items = new Map<string, Item>()
  const look = async () => {
    await consumer.read(api)
    items = new Map((await scanAll(api)).map(item => [nameOf(item), item]))
    const newRecords = await consumer.read(api)
    const now = Date.now() / 1000
    const due = [...items.values()].filter(({ expires }) => expires && Number(expires.N) < now + 5)
    return { newRecords, due: due.length }
  }
  const pace = { limitMs: SETTLE_MS, pauseMs: 100 }
  await waitFor('all due items have expired', look, ({ newRecords, due }) => newRecords === 0 && due === 0, pace)
  compare(consumer.copy, items)
  const rows = await scanAll(api, 'ByCategory')
  const indexed = [...items.values()].filter(({ category }) => category)
  if (rows.length !== indexed.length) throw new Error(`${rows.length} rows in the index, not ${indexed.length}`)
  for (const { marks } of writers) for (const [mark, { items, sure }] of marks) checkMark(consumer, mark, items, sure)
  return changesSeen(consumer)
}

function checkMark(consumer: Consumer, mark: string, items: number, sure: boolean): void {
  const found = consumer.marks.get(mark) ?? 0
  if (found !== items && (sure || found !== 0)) throw new Error(`write ${mark}: ${found} records instead of ${items}`)
}

function compare(copy: Map<string, Item>, items: Map<string, Item>): void {
  for (const name of new Set([...copy.keys(), ...items.keys()]))
    if (!isDeepStrictEqual(copy.get(name), items.get(name))) throw new Error(`${name}: the stream and the table differ`)
}

/** Reading the stream again must return the same changes in the same order. */
async function checkAnew(api: Api, consumer: Consumer): Promise<void> {
  const [{ StreamArn }] = (
    (await api('ListStreams', { TableName: TABLE })) as never as { Streams: [{ StreamArn: string }] }
  ).Streams
  for (const shard of await shardsOf(api, StreamArn)) {
    const ids = []
    for await (const { eventID } of changesOf(api, StreamArn, shard)) ids.push(eventID)
    if (!isDeepStrictEqual(ids, consumer.seen.get(shard) ?? []))
      throw new Error(`${shard}: other changes when read anew`)
  }
}

function changesSeen({ seen }: Consumer): number {
  return [...seen.values()].reduce((sum, { length }) => sum + length, 0)
}

async function scanAll(api: Api, IndexName?: string): Promise<Item[]> {
  const items: Item[] = []
  for (let start: Item | undefined, more = true; more; more = start !== undefined) {
    const request = { TableName: TABLE, IndexName, ConsistentRead: IndexName === undefined, ExclusiveStartKey: start }
    const page = (await api('Scan', request)) as never as { Items: Item[]; LastEvaluatedKey?: Item }
    items.push(...page.Items)
    start = page.LastEvaluatedKey
  }
  return items
}

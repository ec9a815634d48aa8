/**
 * Writers share items, of which some expire, while the table splits. Replaying the stream must reproduce the table
 * exactly, including TTL deletions, without duplicate or missing changes.
 */
import { setTimeout as sleep } from 'node:timers/promises'
import { isDeepStrictEqual } from 'node:util'
import { waitFor } from '../../../../scripts/harness/wait.ts'
import type { Item } from '../../../../server/data/model/item.ts'
import { Consumer, changesOf, nameOf, shardsOf } from '../../streams/consumer.ts'
import { TABLE, Writer } from '../../streams/writer.ts'
import { type Api, createTable } from '../api.ts'
import { PATIENCE_MS, type Setting, type Workload } from '../workload.ts'
import { fillersOf } from './fillers.ts'
import { rowsOf } from './whole-table.ts'

const WRITERS = 4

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

export async function startStreams({ api, newRandom }: Setting): Promise<Workload> {
  const choices = newRandom()
  const writers = Array.from({ length: WRITERS }, (_, id) => new Writer(id, newRandom()))
  const consumer = new Consumer(await begin(api))
  return {
    async prepare(round) {
      for (const filler of fillersOf(round))
        await api('PutItem', { TableName: TABLE, Item: { ...filler, sk: { N: '0' } } })
    },
    async work(isOver) {
      await Promise.all(writers.map(writer => writer.run(api, isOver)))
    },
    async moment() {
      await sleep(choices.between(50, 1500))
      // A change that was read is never taken back.
      await consumer.read(api)
    },
    check: () => checkStream(api, consumer, writers),
    async finish() {
      await checkAnew(api, consumer)
      return { changes: changesSeen(consumer), expiries: consumer.expired, shards: consumer.seen.size }
    },
  }
}

/** @returns the stream's ARN */
async function begin(api: Api): Promise<string> {
  const { TableDescription } = (await createTable(api, CREATE)) as never as {
    TableDescription: { LatestStreamArn: string }
  }
  await api('UpdateTimeToLive', TIME_TO_LIVE)
  return TableDescription.LatestStreamArn
}

/** Checks that the copy equals the table and that every write produced the expected number of records. */
async function checkStream(api: Api, consumer: Consumer, writers: Writer[]): Promise<void> {
  let items = new Map<string, Item>()
  const look = async () => {
    await consumer.read(api)
    items = new Map((await rowsOf(api, TABLE)).map(item => [nameOf(item), item]))
    const newRecords = await consumer.read(api)
    const now = Date.now() / 1000
    const due = [...items.values()].filter(({ expires }) => expires && Number(expires.N) < now + 5)
    return { newRecords, due: due.length }
  }
  const pace = { limitMs: PATIENCE_MS, pauseMs: 100 }
  await waitFor('all due items have expired', look, ({ newRecords, due }) => newRecords === 0 && due === 0, pace)
  compare(consumer.copy, items)
  const indexed = [...items.values()].filter(({ category }) => category).length
  const countRows = async (): Promise<number> => (await rowsOf(api, TABLE, 'ByCategory')).length
  await waitFor(`the index has ${indexed} rows`, countRows, rows => rows === indexed, pace)
  for (const { marks } of writers) for (const [mark, { items, sure }] of marks) checkMark(consumer, mark, items, sure)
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

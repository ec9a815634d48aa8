/**
 * Writers feed functions that fail, while NATS is killed too. Every change must reach every function in order or be
 * reported as discarded (INV-S5), and be on NATS once (INV-S4).
 */
import { setTimeout as sleep } from 'node:timers/promises'
import type { Random } from '../../../../scripts/harness/random.ts'
import { waitFor, waitForSuccess } from '../../../../scripts/harness/wait.ts'
import type { Item } from '../../../../server/data/model/item.ts'
import { NatsReader } from '../../../helpers/nats-reader.ts'
import { type Change, changesOf, shardsOf } from '../../streams/consumer.ts'
import { type Api, createTable, HEADERS, isOutage } from '../api.ts'
import type { Deployment } from '../deployment.ts'
import type { Counts, Setting, Workload } from '../workload.ts'
import { fillersOf } from './fillers.ts'
import { Functions } from './functions.ts'
import { checkPublished, follow, type Truth } from './trigger-checks.ts'

type Put = (item: Item) => Promise<void>

const TABLE = 'Triggered'
const KEYS = 25
const WRITERS = 3
const SETTLE_MS = 180_000
/** A poisoned record holds up its shard for the pauses between its attempts. Faster machines write more of them. */
const POISON_MS = 2000
const POISON_SHARE = 0.02
/** The functions must be able to keep up with the writers. */
const PAUSE_MS = 30

export async function startTriggers(setting: Setting): Promise<Workload> {
  const { api, deployment, newRandom } = setting
  const choices = newRandom()
  const writers = Array.from({ length: WRITERS }, newRandom)
  const functions = await Functions.start(newRandom())
  const arn = await begin(api, deployment, functions)
  /** Every write has a mark of its own. These are the marks of the acknowledged ones. */
  const written = new Set<string>()
  let marks = 0
  const put: Put = async item => {
    const mark = String(marks++)
    try {
      await api('PutItem', { TableName: TABLE, Item: { ...item, mark: { S: mark } } })
      written.add(mark)
    } catch (error) {
      // The outcome is unknown, and the stream will show it.
      if (!isOutage(error)) throw error
      await sleep(100)
    }
  }
  return {
    async prepare(round) {
      for (const filler of fillersOf(round)) await put(filler)
    },
    async work(isOver) {
      await Promise.all(writers.map((choices, id) => write(put, id, choices, isOver)))
    },
    async moment() {
      await sleep(choices.between(100, 1000))
      await deployment.killNats(choices)
    },
    finish() {
      functions.calm = true
      return settle(setting, arn, functions, written)
    },
    close: () => functions.close(),
  }
}

async function begin(api: Api, { endpoints }: Deployment, functions: Functions): Promise<string> {
  const { TableDescription } = (await createTable(api, {
    TableName: TABLE,
    BillingMode: 'PAY_PER_REQUEST',
    AttributeDefinitions: [{ AttributeName: 'pk', AttributeType: 'S' }],
    KeySchema: [{ AttributeName: 'pk', KeyType: 'HASH' }],
    StreamSpecification: { StreamEnabled: true, StreamViewType: 'NEW_AND_OLD_IMAGES' },
  })) as never as { TableDescription: { LatestStreamArn: string } }
  const arn = TableDescription.LatestStreamArn
  const make = async (more: object) => {
    const body = JSON.stringify({
      ...{ EventSourceArn: arn, StartingPosition: 'TRIM_HORIZON', BatchSize: 20, Limits: { TimeoutInSeconds: 1 } },
      ...{ FunctionResponseTypes: ['ReportBatchItemFailures'], ...more },
    })
    const url = `${endpoints[0]!}/2015-03-31/event-source-mappings`
    const response = await fetch(url, { method: 'POST', headers: HEADERS, body })
    if (response.status !== 202) throw new Error(await response.text())
  }
  await make({ FunctionName: functions.url('/patient'), ParallelizationFactor: 4 })
  await make({
    FunctionName: functions.url('/poisoned'),
    ...{ MaximumRetryAttempts: 3, BisectBatchOnFunctionError: true },
    DestinationConfig: { OnFailure: { Destination: functions.url('/dead/poisoned') } },
  })
  return arn
}

/** Writes until `isOver`. `put` notes the writes that were acknowledged. */
async function write(put: Put, id: number, choices: Random, isOver: () => boolean): Promise<void> {
  while (!isOver()) {
    const poison = choices.chance(POISON_SHARE) && { poison: { BOOL: true } }
    await put({ pk: { S: `key ${id * KEYS + choices.below(KEYS)}` }, ...poison })
    await sleep(PAUSE_MS)
  }
}

/** Waits until all changes are delivered and published. */
async function settle(
  { api, deployment }: Setting,
  arn: string,
  functions: Functions,
  written: Set<string>,
): Promise<Counts> {
  const { truth, marks } = await waitForSuccess('the stream can be read', () => readTruth(api, arn))
  for (const mark of written) if (!marks.has(mark)) throw new Error(`write ${mark} is not in the stream`)
  const reader = await NatsReader.connect(deployment.nats)
  const stream = `tavola-changes-123456789012-${TABLE}`
  let messages: Awaited<ReturnType<NatsReader['all']>> = []
  const countMissing = async () => {
    messages = await waitForSuccess(`${stream} can be read`, () => reader.all(stream))
    const left = ['/patient', '/poisoned'].map(path => truth.length - follow(path, functions.of(path), truth).size)
    return { atFunctions: left, onNats: truth.length - messages.length }
  }
  const poison = truth.filter(change => change.poison)
  await waitFor(
    `none of ${truth.length} changes is missing`,
    countMissing,
    ({ atFunctions, onNats }) => atFunctions.every(count => count === 0) && onNats <= 0,
    { limitMs: SETTLE_MS + poison.length * POISON_MS, pauseMs: 500 },
  ).finally(() => reader.close())
  checkPublished(messages, truth)
  const all = [...functions.sights.values()].flat()
  const dead = all.filter(({ kind }) => kind === 'given up')
  const taken = new Set(functions.of('/poisoned').flatMap(sight => (sight.kind === 'taken' ? [sight.id] : [])))
  for (const { id } of poison) if (taken.has(id)) throw new Error(`${id} was taken, though it is poison`)
  const shards = new Set(truth.map(({ shard }) => shard)).size
  return {
    changes: truth.length,
    deliveries: all.filter(({ kind }) => kind === 'seen').length,
    'discarded batches': dead.length,
    shards,
  }
}

/** All changes, those of an item in their order. */
async function readTruth(api: Api, arn: string): Promise<{ truth: Truth[]; marks: Set<string> }> {
  const truth: Truth[] = []
  const marks = new Set<string>()
  for (const shard of await shardsOf(api, arn))
    for await (const change of changesOf(api, arn, shard)) {
      truth.push(truthOf(change, shard))
      marks.add(change.dynamodb.NewImage!.mark!.S!)
    }
  // Numbers grow from a shard to those that take over from it.
  truth.sort((a, b) => (a.number < b.number ? -1 : 1))
  return { truth, marks }
}

function truthOf({ eventID: id, dynamodb }: Change, shard: string): Truth {
  const { SequenceNumber, Keys, NewImage } = dynamodb
  const poison = NewImage !== undefined && Object.hasOwn(NewImage, 'poison')
  return { id, number: BigInt(SequenceNumber), key: Keys.pk!.S!, shard, text: JSON.stringify(dynamodb), poison }
}

/** Sends requests at a fixed rate over HTTPS, without retries and whether or not answers arrive. */
import { randomUUID } from 'node:crypto'
import type { Agent } from 'node:http'
import type { Random } from '../../../../scripts/harness/random.ts'
import { waitForSuccess } from '../../../../scripts/harness/wait.ts'
import { forEachAtOnce } from '../../../../server/base/async/concurrency.ts'
import { jsonRequest, keepAliveAgent, sendSigned } from '../../../../server/gateway/http/signed-client.ts'
import { apiOf, createTable } from '../../crash/api.ts'
import { APPLICATION } from '../security.ts'
import type { Site } from '../site.ts'
import type { Sample } from './windows.ts'

export const MEASURED = 'Measured'

const INTERVAL_MS = 10
const ANSWER_MS = 10_000
const BATCH = 25
const FILLERS = 4
const PAYLOAD = { S: 'x'.repeat(500) }

const keyOf = (number: number) => ({ id: { S: `item ${number}` } })
const putOf = (number: number) => ({ TableName: MEASURED, Item: { ...keyOf(number), payload: PAYLOAD } })

/** Creates the measured table with this many items. */
export async function fill({ cluster, security }: Site, items: number): Promise<void> {
  const api = apiOf(cluster.endpoints[0]!, security!.sign)
  await createTable(api, {
    TableName: MEASURED,
    BillingMode: 'PAY_PER_REQUEST',
    AttributeDefinitions: [{ AttributeName: 'id', AttributeType: 'S' }],
    KeySchema: [{ AttributeName: 'id', KeyType: 'HASH' }],
  })
  const write = async (first: number) => {
    const puts = Array.from({ length: BATCH }, (_, i) => ({ PutRequest: { Item: putOf(first + i).Item } }))
    const { UnprocessedItems } = await api('BatchWriteItem', { RequestItems: { [MEASURED]: puts } })
    return !UnprocessedItems?.[MEASURED]
  }
  const firsts = Array.from({ length: items / BATCH }, (_, i) => i * BATCH)
  await forEachAtOnce(
    firsts,
    FILLERS,
    async first => void (await waitForSuccess('a batch is written', () => write(first))),
  )
}

export class Traffic {
  /** The requests in the order of their start. */
  readonly samples: Sample[] = []
  readonly #servers: { name: string; url: string; agent: Agent }[]
  readonly #kinds: [kind: string, operation: string, input: () => object][]
  readonly #waiting = new Set<Promise<void>>()
  readonly #timer: NodeJS.Timeout

  /** Starts at once. Reads choose among the first `items` items, and writes add items, so that none conflict. */
  constructor({ cluster, security }: Site, items: number, random: Random) {
    this.#servers = security!.endpoints.map((url, i) => ({
      name: cluster.servers[i]!.name,
      url,
      agent: keepAliveAgent(url, { ca: security!.pems.ca }),
    }))
    let written = items
    const put = () => putOf(written++)
    const get = (ConsistentRead: boolean) => ({
      TableName: MEASURED,
      Key: keyOf(random.between(0, items - 1)),
      ConsistentRead,
    })
    const transaction = () => ({ ClientRequestToken: randomUUID(), TransactItems: [{ Put: put() }, { Put: put() }] })
    this.#kinds = [
      ['puts', 'PutItem', put],
      ['consistent reads', 'GetItem', () => get(true)],
      ['eventually consistent reads', 'GetItem', () => get(false)],
      ['transactions', 'TransactWriteItems', transaction],
    ]
    let dueAt = performance.now()
    this.#timer = setInterval(() => {
      for (; dueAt <= performance.now(); dueAt += INTERVAL_MS) {
        const sending = this.#send(dueAt).finally(() => this.#waiting.delete(sending))
        this.#waiting.add(sending)
      }
    }, INTERVAL_MS)
  }

  /** Resolves when every request has ended. */
  async stop(): Promise<void> {
    clearInterval(this.#timer)
    await Promise.all(this.#waiting)
    for (const { agent } of this.#servers) agent.destroy()
  }

  /** The time counts from when the request was due, so a pause of the whole machine does not go unnoticed. */
  async #send(startedAt: number): Promise<void> {
    const [turn, servers] = [this.samples.length, this.#servers.length]
    const { name, url, agent } = this.#servers[turn % servers]!
    const [kind, operation, input] = this.#kinds[Math.floor(turn / servers) % this.#kinds.length]!
    const sample: Sample = { server: name, kind, startedAt }
    this.samples.push(sample)
    const request = jsonRequest(url, `DynamoDB_20120810.${operation}`, JSON.stringify(input()))
    const transport = { agent, signal: AbortSignal.timeout(ANSWER_MS) }
    const response = await sendSigned(request, { ...APPLICATION, now: Date.now() }, transport).catch(() => undefined)
    if (response?.status === 200) sample.succeededInMs = performance.now() - startedAt
  }
}

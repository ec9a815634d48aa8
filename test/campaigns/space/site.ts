/** An installation with little space. One table is filled, while a neighbour is written and read all the time. */
import assert from 'node:assert/strict'
import { randomBytes } from 'node:crypto'
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { type DynamoDB, paginateScan } from '@aws-sdk/client-dynamodb'
import { freePorts } from '../../../scripts/cluster/ports.ts'
import { TavolaCluster, type TavolaClusterOptions } from '../../../scripts/cluster/tavola.ts'
import { launchTavola, spawnTavola, type TavolaProcess } from '../../../scripts/harness/process.ts'
import { waitForSuccess } from '../../../scripts/harness/wait.ts'
import type { ClusterStatus } from '../../../server/cluster/controller/cluster-status.ts'
import type { Problem } from '../../../server/cluster/state/problems/problem.ts'
import { clientOf } from '../../helpers/clients.ts'
import { Disk } from '../faults/disk.ts'

export type Setup = Pick<TavolaClusterOptions, 'limits' | 'log'> & { diskMb?: number; isSingle?: boolean }

export const ITEM_BYTES = 50_000
/** A checkpoint frees the log of a tight disk every five seconds, so a shorter refusal does not show a full disk. */
const FULL_MS = 15_000
const WRITERS = 4
const PATIENCE_MS = 240_000
const MOST_WARNINGS = 30

export class Site {
  readonly folder = mkdtempSync(join(tmpdir(), 'tavola-space-'))
  readonly disks: Disk[] = []
  /** The keys of the acknowledged items, by table. */
  readonly keys = new Map<string, Set<string>>()
  /** The names of the errors that the neighbour got. */
  readonly neighbourErrors = new Set<string>()
  cluster!: TavolaCluster
  client!: DynamoDB
  #single: TavolaProcess | undefined
  #neighbour: Promise<void> | undefined
  #isRunning = true
  #next = 0
  readonly #refused = new Set<string>()
  readonly #startedAt = performance.now()

  async start({ diskMb, isSingle, ...options }: Setup): Promise<void> {
    const { folder } = this
    for (let i = 1; diskMb && i <= (isSingle ? 1 : 3); i++)
      this.disks.push(Disk.make(join(folder, `${i}.ext4`), join(folder, `storage-${i}`), diskMb))
    const environment = { TAVOLA_PROCESSES: '1', TAVOLA_LEASE_SECONDS: '20' }
    if (isSingle) this.#single = await spawnTavola(['--data-dir', this.disks[0]!.folder, '--processes', '1'])
    else {
      const own = { port: await freePorts(100), folder, servers: 1, partitions: 2, patienceMs: PATIENCE_MS }
      const store = { TAVOLA_BACKUP_STORE: `file://${folder}/backups/store` }
      this.cluster = await TavolaCluster.prepare({ ...options, ...own, environment: { ...environment, ...store } })
      await this.cluster.start()
    }
    const endpoint = this.#single?.endpoint ?? this.cluster.endpoints[0]
    this.client = clientOf(endpoint!)
    for (const table of ['Hog', 'Neighbour']) await this.create(table)
    this.#neighbour = this.#useNeighbour()
  }

  say(line: string): void {
    console.log(`  ${((performance.now() - this.#startedAt) / 1000).toFixed(0).padStart(3)} s  ${line}`)
  }

  /** Repeats `attempt` until it succeeds. */
  async reaches<T>(what: string, attempt: () => Promise<T>): Promise<T> {
    const result = await waitForSuccess(what || String(attempt), attempt, { limitMs: PATIENCE_MS, pauseMs: 1000 })
    if (what) this.say(what)
    return result
  }

  async create(TableName: string): Promise<void> {
    await this.client.createTable({
      TableName,
      KeySchema: [{ AttributeName: 'id', KeyType: 'HASH' }],
      AttributeDefinitions: [{ AttributeName: 'id', AttributeType: 'S' }],
      BillingMode: 'PAY_PER_REQUEST',
    })
    this.keys.set(TableName, new Set())
    const status = async () => (await this.client.describeTable({ TableName })).Table!.TableStatus
    await this.reaches('', async () => assert.equal(await status(), 'ACTIVE'))
  }

  async drop(TableName: string): Promise<void> {
    this.say(`deleting ${TableName}`)
    await this.client.deleteTable({ TableName })
    this.keys.delete(TableName)
    await this.reaches(`${TableName} is gone`, () =>
      assert.rejects(this.client.describeTable({ TableName }), { name: 'ResourceNotFoundException' }),
    )
  }

  /** The value is random, so that the log cannot compress it. */
  async put(TableName: string, bytes = ITEM_BYTES): Promise<void> {
    const id = `${this.#next++}`
    await this.client.putItem({ TableName, Item: { id: { S: id }, value: { B: randomBytes(bytes) } } }).catch(error => {
      if (error.name === 'ThrottlingException') this.#refused.add(id)
      throw error
    })
    this.keys.get(TableName)!.add(id)
  }

  async deleteItems(TableName: string, count = Number.POSITIVE_INFINITY): Promise<void> {
    const keys = this.keys.get(TableName)!
    for (const id of [...keys].slice(0, count)) {
      await this.client.deleteItem({ TableName, Key: { id: { S: id } } })
      keys.delete(id)
    }
  }

  /**
   * Writes until `megabytes` are acknowledged or, without them, until nothing has been for `FULL_MS`. Every error
   * must be a refusal that matches `expected`.
   */
  async fill(table: string, expected: RegExp, megabytes?: number): Promise<void> {
    let [bytes, refusals, acceptedAt, refusedAt] = [0, 0, performance.now(), 0]
    const end = acceptedAt + 3 * PATIENCE_MS
    const write = async () => {
      while (megabytes ? bytes < megabytes * 1e6 : refusedAt - acceptedAt < FULL_MS) {
        assert.ok(performance.now() < end, `only ${bytes} bytes were written`)
        try {
          await this.put(table)
          bytes += ITEM_BYTES
          acceptedAt = performance.now()
        } catch (error) {
          assert.match(String(error), new RegExp(`^ThrottlingException: .*(${expected.source})`))
          if (refusals++ === 0) this.say(`the client reads: ${error}`)
          refusedAt = performance.now()
          await sleep(200)
        }
      }
    }
    await Promise.all(Array.from({ length: WRITERS }, write))
    this.say(`${table} took ${bytes / 1e6} MB, and ${refusals} puts were refused`)
  }

  /** Waits until `tavola status` has the problem, which must be the first one if it is an outage. */
  async expect(reason: Problem['reason'], level: Problem['level'], text = /./): Promise<void> {
    const { what, doing } = await this.reaches('', async () => {
      const problems = await this.problems()
      const found = problems
        .slice(0, level === 'down' ? 1 : undefined)
        .find(each => each.reason === reason && each.level === level && text.test(each.what))
      return found ?? assert.fail(JSON.stringify(problems))
    })
    this.say(`the status says: ${what}; ${doing}`)
  }

  async problems(): Promise<Problem[]> {
    const place = this.#single ? ['--api', this.#single.endpoint] : ['--etcd', this.cluster.etcd.urls.join()]
    const status = launchTavola(place, { command: ['status', '--json'] })
    await status.exit
    return (JSON.parse(status.stdout() || assert.fail(status.stderr())) as ClusterStatus).problems
  }

  async #useNeighbour(): Promise<void> {
    const note = ({ name }: Error) => void this.neighbourErrors.add(name)
    const read = { TableName: 'Neighbour', Key: { id: { S: '0' } }, ConsistentRead: true }
    while (this.#isRunning) {
      await this.put('Neighbour', 100).catch(note)
      await this.client.getItem(read).catch(() => this.neighbourErrors.add('a failed read'))
      await sleep(200)
    }
  }

  /** Service must have returned, with every acknowledged item and no refused one, and without a flood of warnings. */
  async verify(): Promise<void> {
    await this.reaches('puts work again', () => this.put('Neighbour'))
    await this.reaches('the status reports no outage', async () =>
      assert.deepEqual(
        (await this.problems()).filter(({ level }) => level === 'down'),
        [],
      ),
    )
    this.#isRunning = false
    await this.#neighbour
    for (const [TableName, keys] of this.keys) {
      const found = new Set<string>()
      const scan = { TableName, ConsistentRead: true, ProjectionExpression: 'id' }
      for await (const { Items } of paginateScan({ client: this.client }, scan))
        for (const { id } of Items!) found.add(id!.S!)
      assert.deepEqual([...keys.difference(found)], [], 'acknowledged items are missing')
      assert.deepEqual([...found.intersection(this.#refused)], [], 'refused items were stored')
      this.say(`${TableName} has all of its ${keys.size} items`)
    }
    const read = ({ name }: { name: string }) => readFileSync(join(this.folder, `${name}.log`), 'utf8')
    const logs = this.#single ? [this.#single.stderr()] : this.cluster.storage.map(read)
    const warnings = logs.map(log => log.match(/"level":(40|50|"warn"|"error")/g)?.length ?? 0)
    this.say(`the storage nodes logged ${warnings.join(', ')} warnings and errors`)
    assert.ok(Math.max(...warnings) <= MOST_WARNINGS)
    assert.doesNotMatch(logs.join(), /lacks acknowledged writes|ENOENT/)
  }

  async stop(removesFiles: boolean): Promise<void> {
    this.#isRunning = false
    await (this.#single?.kill() ?? this.cluster?.stop())
    if (this.#single) writeFileSync(join(this.folder, 'tavola.log'), this.#single.stderr())
    for (const disk of this.disks) await disk.unmount()
    if (removesFiles) rmSync(this.folder, { recursive: true })
  }
}

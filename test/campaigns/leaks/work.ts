/** The rounds of the campaign. Each leaves as many tables and items as it found, and returns the work that it has done. */
import { randomBytes, randomUUID } from 'node:crypto'
import { Connection, encodeRequest } from '../../../bench/client.ts'
import type { Random } from '../../../scripts/harness/random.ts'
import { waitFor } from '../../../scripts/harness/wait.ts'
import { drainKey } from '../../../server/cluster/state/records.ts'
import type { KeyRecord } from '../../../server/ports/encryption/records.ts'
import { TABLE_KEYS } from '../../../server/ports/metadata/keys.ts'
import { type Api, createTable } from '../crash/api.ts'
import { type Ask, askOf, CREATE_TABLES, fillOf, INDEXED, keyOf, PLAIN } from '../soak/mix.ts'
import { type Site, SOON, SPLIT_BYTES } from './site.ts'

const SIZE = { items: 1000, bytes: 100 }
const CONNECTIONS = 128
/** These two share a zone, so the replicas of one can move only to the other. */
const TWINS = ['storage-1', 'storage-4']

const times = <T>(length: number, make: (i: number) => T): T[] => Array.from({ length }, (_, i) => make(i))

export class Work {
  readonly #site: Site
  readonly #api: Api
  readonly #random: Random
  #tables = 0
  #drains = 0

  constructor(site: Site, random: Random) {
    this.#site = site
    this.#api = site.api
    this.#random = random
  }

  /** Creates the tables of the soak, and gives one a stream, TTL and point-in-time recovery. */
  async setUp(): Promise<void> {
    const StreamSpecification = { StreamEnabled: true, StreamViewType: 'NEW_AND_OLD_IMAGES' }
    const TableName = INDEXED
    for (const table of CREATE_TABLES)
      await createTable(this.#api, { ...table, ...(table.TableName === TableName && { StreamSpecification }) })
    const TimeToLiveSpecification = { AttributeName: 'expires', Enabled: true }
    await this.#api('UpdateTimeToLive', { TableName, TimeToLiveSpecification })
    const PointInTimeRecoverySpecification = { PointInTimeRecoveryEnabled: true }
    await this.#api('UpdateContinuousBackups', { TableName, PointInTimeRecoverySpecification })
    await this.#send(fillOf(SIZE, this.#random))
    await this.requests(500)
  }

  /** Sends the mix of the soak. One request in 50 is a transaction, one of whose items expires at once. */
  async requests(count: number): Promise<number> {
    await this.#send(times(count, i => (i % 50 === 0 ? transactionOf(i) : askOf(SIZE, this.#random))))
    await this.#readStream()
    return count
  }

  /**
   * Moves all replicas of a zone to its other node. A new table is among them, and is then written and deleted, because
   * a replica that returns would reuse what it has left behind.
   */
  async moves(): Promise<number> {
    const names = await this.#create(2)
    const moved = await this.#drain(TWINS[this.#drains++ % 2]!)
    await Promise.all([this.#write(names, 30), this.requests(200)])
    await this.#delete(names)
    return moved
  }

  /** Creates, writes and deletes tables. One of them splits. */
  async tables(count: number): Promise<number> {
    const names = await this.#create(count)
    const large = names[0]!
    const data = { S: randomBytes(SPLIT_BYTES / 32).toString('hex') }
    const put = (i: number): Ask => ({
      operation: 'PutItem',
      body: { TableName: large, Item: { ...keyOf(100 * i), data } },
    })
    await this.#send(times(18, put))
    await this.#write(names, 4)
    await this.#site.untilSettled(({ tables }) =>
      tables.some(({ name, partitions }) => name === large && partitions > 1),
    )
    await this.#delete(names)
    return count
  }

  /** Takes backups under writes and deletes them. The first is restored. */
  async backups(count: number): Promise<number> {
    const backUp = async (i: number): Promise<void> => {
      const created = await this.#api('CreateBackup', { TableName: i % 2 ? INDEXED : PLAIN, BackupName: `backup-${i}` })
      const { BackupArn } = created.BackupDetails! as { BackupArn: string }
      const status = async (): Promise<string> => {
        const { BackupDescription } = await this.#api('DescribeBackup', { BackupArn })
        return (BackupDescription! as { BackupDetails: { BackupStatus: string } }).BackupDetails.BackupStatus
      }
      await waitFor('the backup is available', status, found => found === 'AVAILABLE', SOON)
      if (i === 0) {
        const TargetTableName = this.#newName()
        await this.#api('RestoreTableFromBackup', { BackupArn, TargetTableName })
        await this.#delete([TargetTableName])
      }
      await this.#api('DeleteBackup', { BackupArn })
    }
    await Promise.all([...times(count, backUp), this.requests(200)])
    return count
  }

  /** Rotates the key in the file, and waits until all data of all tables has a new data key. */
  async rotation(): Promise<number> {
    const { tables } = await this.#site.untilSettled()
    const recordOf = async (id: string): Promise<KeyRecord> =>
      JSON.parse((await this.#site.metadata.get(TABLE_KEYS + id))!.value)
    const read = () =>
      Promise.all(tables.filter(({ name }) => [PLAIN, INDEXED].includes(name)).map(({ id }) => recordOf(id)))
    const before = await read()
    await this.#site.addKey()
    await this.requests(200)
    const isDone = ({ keys, isComplete }: KeyRecord, i: number) => isComplete && keys.keyId !== before[i]!.keys.keyId
    await waitFor('the tables have new keys', read, records => records.every(isDone), SOON)
    return before.length
  }

  async renewals(count: number): Promise<number> {
    for (let i = 0; i < count; i++) {
      await this.#site.renewCertificate()
      await this.requests(50)
    }
    return count
  }

  async #send(asks: Ask[]): Promise<void> {
    const port = Number(new URL(this.#site.cluster.endpoints[0]!).port)
    const waiting = asks.values()
    const send = async (): Promise<void> => {
      const connection = await Connection.open(port)
      try {
        for (const { operation, body } of waiting) await connection.send(encodeRequest(port, operation, body))
      } finally {
        connection.close()
      }
    }
    await Promise.all(times(Math.min(CONNECTIONS, Math.ceil(asks.length / 4)), send))
  }

  async #readStream(): Promise<void> {
    const { Streams } = await this.#api('ListStreams', { TableName: INDEXED })
    const [{ StreamArn }] = Streams! as [{ StreamArn: string }]
    const { StreamDescription } = await this.#api('DescribeStream', { StreamArn })
    for (const { ShardId } of (StreamDescription! as { Shards: { ShardId: string }[] }).Shards) {
      const iterator = await this.#api('GetShardIterator', { StreamArn, ShardId, ShardIteratorType: 'TRIM_HORIZON' })
      await this.#api('GetRecords', { ...iterator, Limit: 100 })
    }
  }

  /** Drains one of the twins instead of the other, and returns the number of replicas that it had. */
  async #drain(node: string): Promise<number> {
    const { nodes } = await this.#site.untilSettled()
    const puts = [{ key: drainKey(node), value: JSON.stringify({ since: Date.now() }) }]
    await this.#site.metadata.commit({ guards: [], puts, deletes: TWINS.filter(twin => twin !== node).map(drainKey) })
    await this.#site.untilSettled(status => status.nodes.some(({ name, empty }) => name === node && empty))
    return nodes.find(({ name }) => name === node)!.replicas
  }

  #newName(): string {
    return `Temporary${++this.#tables}`
  }

  async #create(count: number): Promise<string[]> {
    const names = times(count, () => this.#newName())
    await Promise.all(names.map(TableName => createTable(this.#api, { ...CREATE_TABLES[0]!, TableName })))
    await this.#untilResources(CREATE_TABLES.length + count)
    return names
  }

  /** The writes to a table follow each other, so that each is an entry of its own. */
  async #write(names: string[], count: number): Promise<void> {
    const write = async (TableName: string): Promise<void> => {
      for (let i = 0; i < count; i++) await this.#api('PutItem', { TableName, Item: keyOf(100 * i + 1) })
    }
    await Promise.all(names.map(write))
  }

  async #delete(names: string[]): Promise<void> {
    await this.#site.untilSettled(({ tables }) => tables.every(({ status }) => status === 'ACTIVE'))
    await Promise.all(names.map(TableName => this.#api('DeleteTable', { TableName })))
    await this.#site.untilSettled(({ tables }) => !tables.some(({ name }) => names.includes(name)))
    await this.#untilResources(CREATE_TABLES.length)
  }

  async #untilResources(count: number): Promise<void> {
    const resources = () => this.#site.kubernetes.list('tables')
    await waitFor(`the operator has ${count} Tables`, resources, ({ length }) => length === count, SOON)
  }
}

/** Its items are its own within a round, so it meets no conflict. */
function transactionOf(i: number): Ask {
  const Item = { ...keyOf(SIZE.items + i), expires: { N: `${Math.floor(Date.now() / 1000)}` } }
  const expiring = { ...Item, pk: { S: randomUUID() } }
  const TransactItems = [{ Put: { TableName: PLAIN, Item } }, { Put: { TableName: INDEXED, Item: expiring } }]
  return { operation: 'TransactWriteItems', body: { TransactItems, ClientRequestToken: randomUUID() } }
}

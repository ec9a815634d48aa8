/** A real cluster that first runs a release, and then this version on the same data. */
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import type { DynamoDB } from '@aws-sdk/client-dynamodb'
import { DynamoDBStreams } from '@aws-sdk/client-dynamodb-streams'
import { S3 } from '@aws-sdk/client-s3'
import type { ExecutionContext } from 'ava'
import { freePorts } from '../../../scripts/cluster/ports.ts'
import type { Server } from '../../../scripts/cluster/process.ts'
import { TavolaCluster } from '../../../scripts/cluster/tavola.ts'
import { ofCommit, own } from '../../../scripts/harness/builds.ts'
import { clientConfig, clientOf, RETRYING } from '../../helpers/clients.ts'
import { startS3 } from '../../helpers/s3.ts'
import type { Ask } from '../../helpers/stream-consumer.ts'
import { makeTempFolder } from '../../helpers/temp.ts'
import { type Gate, startGate } from './gate.ts'

export type Setup = {
  commit: string
  /** The cluster encrypts its tables and has a second account. */
  isSecured: boolean
}

export type Site = {
  cluster: TavolaCluster
  /** Each storage node has a folder of its name in this one. */
  folder: string
  /** The API servers and storage nodes. */
  processes: Server[]
  db: DynamoDB
  /** A client in the second account. */
  team: DynamoDB
  ask: Ask
  /** The cluster reaches S3 through the gate, and this client reaches it directly. */
  s3: S3
  gate: Gate
  /** Returns the values of the keys in etcd that have a prefix. Only the records of a release may be read like this. */
  records<T>(prefix: string): Promise<T[]>
  /** Kills all processes, including etcd and NATS, and starts them again with this version. */
  upgrade(): Promise<void>
}

export const BUCKET = 'files'
export const SPLIT_BYTES = 2_000_000
const TEAM_ACCOUNT = '111111111111'
const TEAM_KEY = { accessKeyId: 'team', secretAccessKey: 'the-secret-of-the-team' }
const PORTS = 60
/** On a busy machine, the conversion of the SQLite files takes minutes. */
const PATIENCE_MS = 420_000

export async function startSite(t: ExecutionContext, { commit, isSecured }: Setup): Promise<Site> {
  const [release, temp, store] = await Promise.all([ofCommit(commit), makeTempFolder(), startS3(['backups', BUCKET])])
  const gate = await startGate(store.endpoint)
  const credentials = join(temp.path, 'keys.json')
  await writeFile(credentials, JSON.stringify({ accessKeys: [{ ...TEAM_KEY, account: TEAM_ACCOUNT }] }))
  let build = release
  const cluster = await TavolaCluster.prepare({
    port: await freePorts(PORTS),
    folder: temp.path,
    partitions: 2,
    main: () => build.main,
    secured: isSecured ? { credentials } : undefined,
    environment: {
      ...(isSecured && { TAVOLA_AUTH: 'permissive' }),
      TAVOLA_BACKUP_STORE: 's3://backups',
      TAVOLA_BUCKETS: 's3:',
      TAVOLA_S3_ENDPOINT: gate.url,
      TAVOLA_SPLIT_BYTES: `${SPLIT_BYTES}`,
      TAVOLA_LEASE_SECONDS: '6',
      TAVOLA_PROCESSES: '1',
      TAVOLA_LOG_LEVEL: 'info',
    },
    patienceMs: PATIENCE_MS,
  })
  const processes = [...cluster.servers, ...cluster.storage]
  const kill = () => Promise.all([...processes, ...cluster.nats!.servers, ...cluster.etcd.members].map(s => s.kill()))
  t.teardown(async () => {
    await kill()
    gate.close()
    await Promise.all([store.close(), release.remove()])
    if (t.passed) await temp.remove()
    else t.log(`The files are kept in ${temp.path}.`)
  })
  await cluster.start()

  const endpoint = cluster.endpoints[0]!
  const streams = new DynamoDBStreams(clientConfig(endpoint, RETRYING))
  return {
    cluster,
    folder: temp.path,
    processes,
    gate,
    db: clientOf(endpoint, RETRYING),
    team: clientOf(endpoint, { ...RETRYING, credentials: { ...TEAM_KEY } }),
    ask: (operation, input) => streams[(operation[0]!.toLowerCase() + operation.slice(1)) as 'listStreams'](input),
    s3: new S3(clientConfig(store.endpoint, { credentials: undefined, forcePathStyle: true })),
    records: prefix => readRecords(cluster.etcd.urls[0]!, prefix),
    async upgrade() {
      await kill()
      gate.open()
      build = own
      await Promise.all([cluster.etcd, cluster.nats!, ...processes].map(each => each.start()))
    },
  }
}

async function readRecords<T>(etcd: string, prefix: string): Promise<T[]> {
  const range = { key: btoa(`tavola/${prefix}`), range_end: btoa(`tavola/${prefix}\xff`) }
  const response = await fetch(`${etcd}/v3/kv/range`, { method: 'POST', body: JSON.stringify(range) })
  if (!response.ok) throw new Error(`etcd does not list ${prefix}: ${await response.text()}`)
  const { kvs = [] } = (await response.json()) as { kvs?: { value: string }[] }
  return kvs.map(({ value }) => JSON.parse(Buffer.from(value, 'base64').toString()))
}

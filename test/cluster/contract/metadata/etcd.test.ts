import { randomUUID } from 'node:crypto'
import test, { type ExecutionContext } from 'ava'
import { binariesHere } from '../../../../scripts/cluster/binaries.ts'
import { EtcdCluster } from '../../../../scripts/cluster/etcd.ts'
import { freePorts } from '../../../../scripts/cluster/ports.ts'
import { eventually } from '../../../../scripts/harness/wait.ts'
import { systemClock } from '../../../../server/base/clock.ts'
import { silent } from '../../../../server/base/logger.ts'
import { failureExplainer } from '../../../../server/cluster/state/health/full-etcd.ts'
import { readServiceProblems } from '../../../../server/cluster/state/health/service-problems.ts'
import { internalServerError } from '../../../../server/data/model/errors.ts'
import { openMetadata, openStorageBackend } from '../../../../server/main/adapters/cluster-adapters.ts'
import { startServer } from '../../../../server/main/server.ts'
import { startStorage } from '../../../../server/main/storage-node.ts'
import { SharedMetadata } from '../../../../server/main/workers/shared-metadata.ts'
import { EtcdClient } from '../../../../server/ports/etcd/client.ts'
import { listPrefix, rangeReader } from '../../../../server/ports/etcd/range.ts'
import { EtcdLogStore } from '../../../../server/ports/log/etcd/etcd.ts'
import { EtcdMetadata } from '../../../../server/ports/metadata/etcd/etcd.ts'
import { LOG_ENDS } from '../../../../server/ports/metadata/keys.ts'
import { etcdMetrics } from '../../../../server/telemetry/service-metrics.ts'
import { connect as connectApi, makeTable, refusal } from '../../../api/api.ts'
import { metadataContract } from '../../../contract/metadata/contract.ts'
import { startEtcd, type TestCluster } from '../../../helpers/cluster.ts'
import { tempFolder } from '../../../helpers/temp.ts'

let cluster: TestCluster<EtcdCluster>

const QUOTA_BYTES = 4 * 1024 * 1024

async function smallEtcd(t: ExecutionContext) {
  const place = { binary: binariesHere().etcd, folder: await tempFolder(t), port: await freePorts(2) }
  const etcd = new EtcdCluster({ ...place, members: 1, quotaBytes: QUOTA_BYTES })
  t.teardown(() => etcd.stop('SIGKILL'))
  await etcd.start()
  const admin = new EtcdClient({ endpoints: etcd.urls })
  t.teardown(() => admin.close())
  const connect = () => {
    const metadata = new EtcdMetadata({ endpoints: etcd.urls, prefix: '/', leaseSeconds: 5, clock: systemClock })
    t.teardown(() => metadata.close())
    return metadata
  }
  const patient = { deadline: Date.now() + 120_000 }
  const compact = async () => {
    const { header } = await admin.member.maintenance.status(patient)
    await admin.member.kv.compact({ revision: header.revision, physical: true }, patient)
  }
  return { endpoints: etcd.urls, admin, connect, compact, patient }
}

/** Starts an API server and a storage node with `--log etcd`. */
async function startTavola(t: ExecutionContext, etcd: string[], logEtcd: string[]) {
  const common = { host: '127.0.0.1', port: 0, region: 'us-east-1', zone: 'a', logger: silent }
  const options = { ...common, etcd, prefix: 'tavola', leaseSeconds: 20, tls: undefined, dataDir: await tempFolder(t) }
  const metadata = await openMetadata(options, undefined)
  const backend = await openStorageBackend({ ...options, log: 'etcd', logEtcd, logReplicas: 1 }, metadata, undefined)
  const storage = await startStorage(
    { ...common, node: 'a', rpcHost: '127.0.0.1', rpcPort: 0 },
    { ...backend, metadata },
  )
  t.teardown(storage.close)
  const layout = { partitions: 1, replicas: 1, splitBytes: Number.POSITIVE_INFINITY, splitRate: 0 }
  const server = await startServer({ ...options, ...layout }, await openMetadata(options, undefined))
  t.teardown(server.close)
  const { db } = connectApi(server.endpoint)
  t.teardown(() => db.destroy())
  return { db, metadata }
}

test.serial('a filling etcd warns before writes fail, names its alarm, and works again after the fix', async t => {
  const { endpoints, admin, connect, compact, patient } = await smallEtcd(t)
  const { maintenance } = admin.member
  const metadata = connect()
  const logs = await EtcdLogStore.open({ endpoints, prefix: 'log/' })
  t.teardown(() => logs.close())
  const log = await logs.open('p', 0)
  const write = (bytes: number) => metadata.commit({ guards: [], puts: [{ key: 'k', value: 'x'.repeat(bytes) }] })
  // Each reading uses a new client, because a client caches it.
  const untilProblems = async (reasons: string) => {
    await eventually(async () => (await readServiceProblems(connect(), 0)).map(({ reason }) => reason).join(), reasons)
  }
  for (let i = 0; i < 3; i++) {
    await write(1_150_000)
    // Defragmentation makes the file size exact; it keeps the old revisions.
    await maintenance.defragment(patient)
  }
  await untilProblems('EtcdAlmostFull')
  const message = /NOSPACE.*etcdctl alarm disarm/
  await t.throwsAsync(write(1_150_000), { name: 'MetadataFull', message })
  await untilProblems('EtcdFull')
  await t.throwsAsync(metadata.lease(), { name: 'MetadataFull', message })
  await t.throwsAsync(log.append(Buffer.of(1), 0), { name: 'LogUnavailable', message })
  const explained = async () => {
    const error = internalServerError()
    await failureExplainer(new SharedMetadata(connect()), systemClock)(error, error)
    return message.test(error.message)
  }
  t.true(await eventually(explained, true))
  let values: unknown[] = []
  while (values.length < 3) {
    const readings = await Promise.all(etcdMetrics('metadata', connect()).map(metric => metric.read()))
    values = readings.flatMap(series => [...series].map(({ value }) => value))
  }
  t.true(Number(values[0]) > 3_450_000)
  t.deepEqual(values.slice(1), [QUOTA_BYTES, 1])

  await compact()
  await maintenance.defragment(patient)
  const { alarms } = await maintenance.alarm({ action: 'Get' }, patient)
  for (const alarm of alarms) await maintenance.alarm({ ...alarm, action: 'Deactivate' }, patient)
  t.true(await write(1))
  await log.refresh()
  await log.append(Buffer.of(1), 0)
  await untilProblems('')
})

test.serial('item requests name the fix while a separate etcd for logs is full', async t => {
  const { endpoints, admin, patient } = await smallEtcd(t)
  const { db, metadata } = await startTavola(t, (await smallEtcd(t)).endpoints, endpoints)
  const TableName = await makeTable(db, { key: 'pk:S' })
  const Item = { pk: { S: 'a' } }
  const put = () => refusal(db.putItem({ TableName, Item }))
  t.is(await put(), 'done')
  const { maintenance } = admin.member
  const alarm = { memberID: (await maintenance.status(patient)).header.member_id, alarm: 'Nospace' as const }
  await maintenance.alarm({ ...alarm, action: 'Activate' }, patient)
  const namesFix = async (answer: Promise<string>) => /InternalServerError.*NOSPACE.*alarm disarm/.test(await answer)
  // After the first write, the partition has no leader.
  t.true(await eventually(() => namesFix(put()), true))
  const Statements = [{ Statement: `DELETE FROM "${TableName}" WHERE pk = 'a'` }]
  const requests = [
    put,
    () => refusal(db.batchWriteItem({ RequestItems: { [TableName]: [{ PutRequest: { Item } }] } })),
    () => refusal(db.transactWriteItems({ TransactItems: [{ Put: { TableName, Item } }] })),
    () => db.batchExecuteStatement({ Statements }).then(answer => JSON.stringify(answer)),
  ]
  for (const named of requests.map(send => eventually(() => namesFix(send()), true))) t.true(await named)
  const problem = async () => (await readServiceProblems(metadata, Date.now()))[0]?.reason
  t.is(await eventually(problem, 'EtcdFull'), 'EtcdFull')
  await maintenance.alarm({ ...alarm, action: 'Deactivate' }, patient)
  t.is(await eventually(put, 'done'), 'done')
})

test.serial('a listing starts again when etcd compacts between its pages', async t => {
  const { admin, connect, compact } = await smallEtcd(t)
  const metadata = connect()
  await metadata.commit({ guards: [], puts: Array.from({ length: 600 }, (_, i) => ({ key: `k/${i}`, value: '' })) })
  const repeat = admin.repeat.bind(admin)
  admin.repeat = async request => {
    admin.repeat = repeat
    const firstPage = await repeat(request)
    await metadata.commit({ guards: [], deletes: ['k/0'] })
    await compact()
    return firstPage
  }
  t.is((await listPrefix(rangeReader(admin), '/k/')).found.length, 599)
})

test.serial('a watch of all keys leaves out the frequent ones, in its listing and in its stream', async t => {
  const options = { endpoints: cluster.urls, prefix: `${randomUUID()}/`, leaseSeconds: 5, clock: systemClock }
  const metadata = new EtcdMetadata(options)
  t.teardown(() => metadata.close())
  const put = (...keys: string[]) => metadata.commit({ guards: [], puts: keys.map(key => ({ key, value: '{}' })) })
  const seen: Record<string, string[]> = { '': [], [LOG_ENDS]: [] }
  await put(`${LOG_ENDS}a`, 'usage/a')
  for (const [prefix, keys] of Object.entries(seen))
    await metadata.watch(prefix, changes => keys.push(...changes.map(({ key }) => key)))
  await put(`${LOG_ENDS}b`, 'usage/b')
  const expected = { '': ['usage/a', 'usage/b'], [LOG_ENDS]: [`${LOG_ENDS}a`, `${LOG_ENDS}b`] }
  t.deepEqual(await eventually(() => seen, expected), expected)
  t.is((await metadata.list('')).length, 4)
})

test.before(async () => {
  cluster = await startEtcd()
})
test.after.always(() => cluster?.remove())

metadataContract(async t => {
  const prefix = `/${randomUUID()}/`
  const open = () => new EtcdMetadata({ endpoints: cluster.urls, prefix, leaseSeconds: 5, clock: systemClock })
  let metadata = open()
  t.teardown(() => metadata.close())
  const restart = async () => {
    await metadata.close()
    metadata = open()
    return metadata
  }
  return { metadata, restart }
})

/**
 * Writes marked values, keys and secrets through every write path of a secured installation, while processes are killed,
 * a table splits and the key is rotated. It reads the data back along every path, kills everything, and searches all files.
 */

import assert from 'node:assert/strict'
import { mkdir, writeFile } from 'node:fs/promises'
import { setTimeout } from 'node:timers/promises'
import { DynamoDB } from '@aws-sdk/client-dynamodb'
import { DynamoDBStreams } from '@aws-sdk/client-dynamodb-streams'
import type { Build } from '../../../scripts/harness/builds.ts'
import { randomOf } from '../../../scripts/harness/random.ts'
import { untilSuccess } from '../../../scripts/harness/wait.ts'
import { type AccessKey, ALLOW_ALL, newAccessKey } from '../../../server/gateway/access/records.ts'
import { streamOf } from '../../../server/services/streams/publish/subjects.ts'
import { newKey, writeKeys } from '../../encryption/helpers.ts'
import { clientConfig, RETRYING } from '../../helpers/clients.ts'
import { NatsReader } from '../../helpers/nats-reader.ts'
import { makeTempFolder } from '../../helpers/temp.ts'
import { type Deployment, deploy, type LogKind, type Site } from './deployment.ts'
import { checkBackup, checkBulkPut, checkExportAndImport, checkImport, checkRecovery, S3Bucket } from './jobs.ts'
import { base64MarkerOf, ITEM_MARKERS, type Marker, SORT_KEYS } from './markers.ts'
import { type Finding, placeOf, search, summaryOf } from './search.ts'
import { runTrigger, storeSecrets, TRIGGER_MARKERS } from './secrets.ts'
import { type MarkedTable, markedTables } from './tables.ts'
import { writeExpired, writeLarge, writeRound } from './writer.ts'

export type MarkerOptions = { kills: number; seed: number; log: LogKind; build: Build; report(line: string): void }

/** `found` has a line for each kind of marker and each place that reveals it. */
export type MarkerResult = { items: number; files: number; found: string[] }

type Run = MarkerOptions & { deployment: Deployment; db: DynamoDB; tables: MarkedTable[] }

/** The jobs of a table above 1 MiB build stores without a log, and smaller ones write through the leaders. */
const SPLIT_BYTES = 1_100_000
const CONTROLS = Object.values(SORT_KEYS)

export async function runMarkerCampaign(options: MarkerOptions): Promise<MarkerResult> {
  const { path, remove } = await makeTempFolder()
  const [key, nextKey, outputKey, fileUser] = [newKey(), newKey(), newKey(), newAccessKey()]
  const site = await prepareSite(path, options, { key, outputKey, fileUser })
  const deployment = await deploy(site)
  const tables = markedTables()
  const markers: Marker[] = [
    ...[...ITEM_MARKERS, ...CONTROLS, ...TRIGGER_MARKERS],
    ...[key, nextKey, outputKey].map(secret => base64MarkerOf('encryption key', secret)),
    base64MarkerOf('secret key of the credentials file', fileUser.secretAccessKey),
  ]
  const findings: Finding[] = []
  const began = performance.now()
  const done = (step: string) => options.report(`${((performance.now() - began) / 1000).toFixed(1)} s: ${step}`)
  try {
    await deployment.start()
    done('started')
    const secrets = await storeSecrets(site, deployment)
    markers.push(...secrets.markers)
    const credentials = secrets.keys.at(-1) ?? fileUser
    const config = () => clientConfig(deployment.endpoint, { ...RETRYING, credentials: { ...credentials } })
    const run: Run = { ...options, deployment, tables, db: new DynamoDB(config()) }
    await createTables(run)
    await Promise.all([
      ...[writeRound(run.db, tables), writeLarge(run.db, tables[0]!, SPLIT_BYTES)],
      runTrigger(deployment.endpoint, credentials, tables[0]!.streamArn),
    ])
    // A rotation rewrites the files, which would remove what these writes have left.
    findings.push(...(await search(site.folder, markers)).findings)
    done('wrote in every way')
    await writeKeys(site.environment.TAVOLA_ENCRYPTION_KEY_FILE!, nextKey, key)
    await tables[0]!.addIndex(run.db)
    await writeThroughKills(run)
    await Promise.all([
      ...tables.map(table => table.check(run.db)),
      awaitSplit(new DynamoDBStreams(config()), tables[0]!),
    ])
    done('split the table, and read everything back')
    await runJobs(run, `${site.folder}/buckets/${S3Bucket}`, outputKey)
    if (deployment.nats) await checkPublished(deployment.nats, tables)
    done('ran the jobs')
  } catch (error) {
    options.report(`the files and logs are kept in ${site.folder}`)
    throw error
  } finally {
    await Promise.all(deployment.groups.flat().map(server => server.kill()))
  }
  const last = await search(site.folder, markers)
  checkCoverage(last.paths, last.findings, options.log)
  const leaks = [...findings, ...last.findings].filter(({ kind }) => !CONTROLS.some(control => control.kind === kind))
  if (leaks.length === 0) await remove()
  else options.report(`the files and logs are kept in ${site.folder}`)
  return { items: tables.flatMap(({ items }) => items).length, files: last.paths.length, found: summaryOf(leaks) }
}

/** The settings are those of the chart, with all the logging that it offers. */
async function prepareSite(
  path: string,
  { log, build }: MarkerOptions,
  { key, outputKey, fileUser }: { key: string; outputKey: string; fileUser: AccessKey },
): Promise<Site> {
  const [folder, outside] = [`${path}/disks`, `${path}/outside`]
  for (const each of [`${folder}/buckets/${S3Bucket}`, outside]) await mkdir(each, { recursive: true, mode: 0o700 })
  const accessKeys = [{ ...fileUser, policy: ALLOW_ALL, administrator: true }]
  await writeFile(`${outside}/credentials.json`, JSON.stringify({ accessKeys }), { mode: 0o600 })
  const environment = {
    TAVOLA_AUTH: 'required',
    TAVOLA_CREDENTIALS: `${outside}/credentials.json`,
    TAVOLA_ENCRYPTION_KEY_FILE: await writeKeys(`${outside}/key`, key),
    TAVOLA_ENCRYPTION_OUTPUT_KEY_FILE: await writeKeys(`${outside}/output-key`, outputKey),
    TAVOLA_ENCRYPTION_CHECK_SECONDS: '1',
    TAVOLA_CHANGES_ENCRYPT: 'yes',
    TAVOLA_AUDIT_LOG: '-',
    TAVOLA_AUDIT_EVENTS: 'all',
    TAVOLA_LOG_LEVEL: 'debug',
    TAVOLA_BUCKETS: `file://${folder}/buckets`,
    TAVOLA_SPLIT_BYTES: `${SPLIT_BYTES}`,
  }
  return { folder, outside, log, main: build.main, environment }
}

async function createTables({ db, tables }: Run): Promise<void> {
  // A stored user reaches the API server a moment after its commit.
  await untilSuccess(() => db.listTables({}))
  await Promise.all(tables.map((table, at) => table.create(db, at === 0)))
  const PointInTimeRecoverySpecification = { PointInTimeRecoveryEnabled: true }
  await untilSuccess(() => db.updateContinuousBackups({ TableName: tables[0]!.name, PointInTimeRecoverySpecification }))
  await Promise.all(tables.map(table => writeExpired(db, table)))
}

async function writeThroughKills({ db, tables, deployment, kills, seed, report }: Run): Promise<void> {
  const random = randomOf(seed, 0)
  let isOver = false
  const write = async () => {
    do {
      // Two tables suffice for transactions, and keep the short campaign short.
      await writeRound(db, tables.slice(0, 2))
      await setTimeout(1000)
    } while (!isOver)
  }
  const kill = async () => {
    for (let count = 0; count < kills; count++) {
      await setTimeout(random.between(100, count === 0 ? 500 : 2500))
      const victim = random.pick(deployment.groups[count % deployment.groups.length]!)
      await victim.kill()
      await victim.start()
      report(`killed ${victim.name}`)
    }
  }
  await Promise.all([write(), kill().finally(() => (isOver = true))])
}

async function awaitSplit(streams: DynamoDBStreams, { streamArn: StreamArn }: MarkedTable): Promise<void> {
  await untilSuccess(async () => {
    const { Shards } = (await streams.describeStream({ StreamArn })).StreamDescription!
    return Shards!.some(({ ParentShardId }) => ParentShardId)
  })
}

async function runJobs({ db, tables }: Run, bucket: string, outputKey: string): Promise<void> {
  const [large, numbers, binaries, strings] = tables as [MarkedTable, MarkedTable, MarkedTable, MarkedTable]
  const transfers = { db, bucket, outputKey }
  await Promise.all([
    ...[checkBackup(db, large), checkRecovery(db, large), checkExportAndImport(transfers, large)],
    ...[checkBackup(db, numbers), checkImport(transfers, binaries), checkBulkPut(transfers, strings)],
  ])
}

async function checkPublished(servers: string[], tables: MarkedTable[]): Promise<void> {
  const reader = await NatsReader.connect(servers)
  try {
    for (const { name, items } of tables)
      await untilSuccess(async () => (await reader.all(streamOf('tavola', { name }))).length >= items.length)
  } finally {
    await reader.close()
  }
}

/** A search that finds nothing means something only if it has read each place, and has seen the sort keys. */
function checkCoverage(paths: string[], findings: Finding[], log: LogKind): void {
  const others = { local: ['metadata.db', 'NATS'], jetstream: ['etcd', 'NATS'], etcd: ['etcd'] }[log]
  const places = new Set(paths.map(placeOf))
  for (const place of ['stores', 'backup store', 'buckets', 'logs', ...others])
    assert.ok(places.has(place), `the search has found no file of the place "${place}"`)
  for (const { kind } of CONTROLS) {
    const isSeen = findings.some(finding => finding.kind === kind && finding.place === 'stores')
    assert.ok(isSeen, `the search has not seen the ${kind}, which the stores keep readable`)
  }
}

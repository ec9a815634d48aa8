/** Strikes one cluster with one disaster after the other, and compares all acknowledged writes after each. */
import { randomBytes } from 'node:crypto'
import { mkdir, readFile } from 'node:fs/promises'
import { join, resolve } from 'node:path'
import { pathToFileURL } from 'node:url'
import { paginateListTables } from '@aws-sdk/client-dynamodb'
import { freePorts } from '../../../scripts/cluster/ports.ts'
import { TavolaCluster } from '../../../scripts/cluster/tavola.ts'
import { ofCommit, own } from '../../../scripts/harness/builds.ts'
import { randomOf } from '../../../scripts/harness/random.ts'
import { waitForSuccess } from '../../../scripts/harness/wait.ts'
import { forEachAtOnce } from '../../../server/base/async/concurrency.ts'
import { makeTempFolder } from '../../helpers/temp.ts'
import { DISASTERS } from './disasters.ts'
import { Load } from './load.ts'
import { ROLLBACKS } from './rollbacks.ts'
import { Site, type SiteOptions } from './site.ts'
import { makeTable, secondsSince } from './tables.ts'

export type DisasterOptions = SiteOptions & {
  names: string[]
  /** The commit that creates the tables. */
  from?: string
  /** A folder that outlives the run. */
  folder?: string
  /** The number of additional tables, each with one partition and one item. */
  tables: number
  megabytes: number
  log: 'jetstream' | 'etcd'
  seed: number
}

export async function runDisasters(options: DisasterOptions): Promise<void> {
  const { names, from, tables, megabytes, log, seed, report } = options
  const { path: folder, remove } = options.folder ? { path: resolve(options.folder) } : await makeTempFolder()
  await mkdir(folder, { recursive: true })
  const port = await readFile(join(folder, 'port'), 'utf8').catch(() => undefined)
  report(`the files and logs are in ${folder}, which stays after a failure`)
  const store = pathToFileURL(join(folder, 'store')).href
  const environment = { TAVOLA_BACKUP_STORE: store, TAVOLA_PROCESSES: '1' }
  const first = from ? await ofCommit(from) : own
  let { main } = first
  const layout = { servers: 1, partitions: tables > 0 ? 1 : 2, log, patienceMs: 120_000 }
  const cluster = await TavolaCluster.prepare({
    ...layout,
    port: port ? Number(port) : await freePorts(60),
    folder,
    environment,
    secured: {},
    main: () => main,
  })
  const load = new Load(cluster.endpoints[0]!, randomOf(seed, 0))
  const site = new Site({ cluster, folder, load, environment }, options)
  const { db, docs } = load.api
  const idle = Array.from({ length: tables }, (_, i) => `idle-${i}`)
  const writeIdle = () =>
    forEachAtOnce(idle, 8, TableName =>
      waitForSuccess(`${TableName} serves`, () => docs.put({ TableName, Item: { id: 'one' } })),
    )
  try {
    const started = performance.now()
    await cluster.start()
    const present = new Set<string>()
    for await (const { TableNames } of paginateListTables({ client: db }, {}))
      for (const name of TableNames!) present.add(name)
    await forEachAtOnce(idle, 8, async name => present.has(name) || makeTable(db, name))
    await writeIdle()
    if (tables > 0) report(`${tables} tables took a write within ${secondsSince(started)} s of the cluster's start`)
    if (megabytes > 0 && !present.has('large')) {
      await makeTable(db, 'large')
      await forEachAtOnce(Array(megabytes * 10).keys(), 4, id =>
        waitForSuccess('the data is written', () =>
          docs.put({ TableName: 'large', Item: { id: String(id), data: randomBytes(100_000) } }),
        ),
      )
    }
    await load.create()
    load.start()
    main = own.main
    for (const each of from ? [...cluster.storage, ...cluster.servers] : []) {
      await load.progress(30)
      await each.stop()
      await each.start()
    }
    for (const name of names) {
      await load.progress(150)
      report(`${name}:`)
      const allowance = await (DISASTERS[name] ?? ROLLBACKS[name]!)(site)
      await writeIdle()
      if (megabytes > 0)
        await waitForSuccess('large serves', () => docs.put({ TableName: 'large', Item: { id: 'one' } }))
      if (tables + megabytes > 0)
        report(`  all tables took a write within ${secondsSince(site.commandAt)} s of the command's start`)
      await load.progress(50)
      await load.stop()
      report(`  ${await load.check(allowance)}; ${allowance.torn} transactions reported as incomplete`)
      load.start()
    }
  } finally {
    await load.stop()
    const { servers, storage, etcd, nats } = cluster
    await Promise.all([...servers, ...storage, ...etcd.members, ...(nats?.servers ?? [])].map(each => each.kill()))
    await first.remove()
  }
  await remove?.()
}

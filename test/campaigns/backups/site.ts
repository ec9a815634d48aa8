/** An encrypted cluster with two API servers, a backup store and a bucket, and the faults that hit its parallel jobs. */
import assert from 'node:assert/strict'
import { mkdir, readdir } from 'node:fs/promises'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { freePorts } from '../../../scripts/cluster/ports.ts'
import { TavolaCluster } from '../../../scripts/cluster/tavola.ts'
import { clusterMetadata } from '../../../scripts/harness/cluster-metadata.ts'
import { waitFor, waitForSuccess } from '../../../scripts/harness/wait.ts'
import { WatchingCatalog } from '../../../scripts/harness/watching-catalog.ts'
import { systemClock } from '../../../server/base/clock.ts'
import { systemRandom } from '../../../server/base/random.ts'
import { beginResharding } from '../../../server/cluster/controller/resharding/resharding.ts'
import type { StepRecord } from '../../../server/cluster/jobs/parallel/records.ts'
import { type JobSummary, listParallelJobs } from '../../../server/cluster/state/parallel-jobs.ts'
import { overNodes } from '../../../server/cluster/state/tables/placement.ts'
import { DEFAULT_ACCOUNT } from '../../../server/data/model/account.ts'
import { openObjects } from '../../../server/main/adapters/objects.ts'
import { JOB_PARTS, JOB_STEPS } from '../../../server/ports/metadata/keys.ts'
import { startS3 } from '../../helpers/s3.ts'
import { makeTempFolder } from '../../helpers/temp.ts'
import { apiOf } from '../crash/api.ts'

export const BUCKET = 'files'
export const LONG = { limitMs: 3_600_000, pauseMs: 100 }

const REALM = { account: DEFAULT_ACCOUNT, region: 'us-east-1' }
const FORK_MS = 600_000

export type Site = Awaited<ReturnType<typeof startSite>>

export async function startSite(usesS3: boolean) {
  const folder = await makeTempFolder()
  const s3 = usesS3 ? await startS3([BUCKET, 'store']) : undefined
  const urlOf = (name: string) => pathToFileURL(join(folder.path, name)).href
  const [backupStore, buckets] = s3 ? ['s3://store/tavola', 's3:'] : [urlOf('store'), urlOf('buckets')]
  await mkdir(join(folder.path, 'buckets', BUCKET), { recursive: true })
  const environment = {
    TAVOLA_BACKUP_STORE: backupStore,
    TAVOLA_BUCKETS: buckets,
    ...(s3 && { TAVOLA_S3_ENDPOINT: s3.endpoint }),
  }
  const cluster = await TavolaCluster.prepare({
    port: await freePorts(60),
    folder: folder.path,
    environment,
    secured: {},
    // A node that has missed a split is ready only when it has copied the children.
    patienceMs: LONG.limitMs,
  })
  await cluster.startStores()
  await Promise.all(cluster.storage.map(node => node.start()))
  // The server that starts first is the controller.
  const servers = [...cluster.servers]
  for (const server of servers) await server.start()
  const metadata = clusterMetadata(cluster.etcd.urls)
  const ports = { metadata, leaders: { find: () => undefined }, clock: systemClock, random: systemRandom }
  const catalog = new WatchingCatalog(ports, REALM, overNodes(metadata, 3, 1))
  await catalog.start()
  const objects = openObjects({ dataDir: undefined, ...REALM, buckets, s3Endpoint: s3?.endpoint })
  const apis = cluster.endpoints.map(endpoint => apiOf(endpoint))
  const jobs = () => listParallelJobs(metadata)

  return {
    folder: folder.path,
    cluster,
    apis,
    catalog,
    jobs,
    bucket: (await objects.buckets.open(BUCKET))!,

    /** Resolves when the job has a checkpoint in the middle of the step, and returns that with the job. */
    async midway(kind: JobSummary['kind'], name: string) {
      const look = async () => {
        const job = (await jobs()).find(job => job.kind === kind)
        const step = job && (await metadata.get(JOB_STEPS + job.attempt))
        const parts = job && (await metadata.list(`${JOB_PARTS}${job.attempt}/${name}/`))
        const hasBegun = parts?.some(({ value }) => JSON.parse(value).share > 0)
        return hasBegun && step ? { job: job!, step: JSON.parse(step.value) as StepRecord } : undefined
      }
      const found = (await waitFor(`the ${kind} is in its step ${name}`, look, Boolean, LONG))!
      assert.ok([found.step.name, found.step.ahead?.name].includes(name), 'the table is too small for this campaign')
      return found
    },

    /** Returns a function that checks that the job has neither begun again nor lost a checkpoint. */
    async follow({ attempt, id }: JobSummary): Promise<() => void> {
      const shares = new Map<string, number>()
      const faults: string[] = []
      const unwatch = await metadata.watch(JOB_PARTS, changes => {
        for (const { key, entry } of changes) {
          const share = entry ? JSON.parse(entry.value).share : 1
          if (!key.startsWith(JOB_PARTS + attempt)) faults.push(`another attempt has the part ${key}`)
          if (share < (shares.get(key) ?? 0) - 0.01) faults.push(`the part ${key} went back to ${share}`)
          shares.set(key, share)
        }
      })
      return () => {
        unwatch()
        assert.deepEqual(faults, [], `the job ${id} did not continue`)
      }
    },

    /** Kills the controller. The other server, which has run the parts so far, takes over. */
    async killController(): Promise<void> {
      const controller = servers.shift()!
      await controller.kill()
      await waitFor('the lease of the controller ends', async () => (await metadata.list('runners/')).length === 1)
      await controller.start()
      servers.push(controller)
    },

    async killWorker(): Promise<void> {
      await servers[1]!.kill()
      await servers[1]!.start()
    },

    /** Returns a function that starts the node again. */
    async killNode(name: string): Promise<() => Promise<void>> {
      const node = cluster.storage.find(node => node.name === name)!
      await node.kill()
      return () => node.start()
    },

    /** Forks the table's first partition, and resolves when its children have taken over. */
    async split(table: string): Promise<void> {
      const [parent] = (await catalog.latest(table))!.partitions
      const cuts = { parents: [parent!], cuts: [Math.floor((parent!.from + parent!.to) / 2)], forkMs: FORK_MS }
      await catalog.change(table, (current, now) => beginResharding(current, cuts, systemRandom.uuid, now)!)
      const hasEnded = async () => (await catalog.latest(table))!.partitions[0]!.id !== parent!.id
      await waitForSuccess('the split ends', hasEnded, LONG)
    },

    async detachedStores(): Promise<string[]> {
      const names = await Promise.all(cluster.storage.map(({ name }) => readdir(join(folder.path, name, 'partitions'))))
      return names.flat().filter(name => /\.(frozen|building|built)$/.test(name))
    },

    /** The folder is kept unless the campaign has passed. */
    async stop(hasPassed: boolean): Promise<void> {
      catalog.stop()
      await Promise.all([metadata.close(), objects.connection.close()])
      await cluster.stop()
      await s3?.close()
      if (hasPassed) await folder.remove()
    },
  }
}

/** A cluster with TLS, encryption, four storage nodes, one server and an operator. Each Tavola process has a probe. */
import { X509Certificate } from 'node:crypto'
import { once } from 'node:events'
import { readFile, rename } from 'node:fs/promises'
import type { Server as HttpsServer } from 'node:https'
import { join } from 'node:path'
import { connect } from 'node:tls'
import { run } from '../../../scripts/cache.ts'
import { freePorts } from '../../../scripts/cluster/ports.ts'
import { Server } from '../../../scripts/cluster/process.ts'
import { MAIN, TavolaCluster } from '../../../scripts/cluster/tavola.ts'
import { waitFor } from '../../../scripts/harness/wait.ts'
import { systemClock } from '../../../server/base/clock.ts'
import type { ClusterStatus } from '../../../server/cluster/controller/cluster-status.ts'
import { type Tls, tlsOptions } from '../../../server/cluster/rpc/tls.ts'
import type { TlsFiles } from '../../../server/main/adapters/cluster-adapters.ts'
import { EtcdMetadata } from '../../../server/ports/metadata/etcd/etcd.ts'
import { newKey, writeKeys } from '../../encryption/helpers.ts'
import { issue, issueAnother, read } from '../../helpers/certificates.ts'
import { ApiServer } from '../../unit/operator/apiserver.ts'
import { type Api, apiOf } from '../crash/api.ts'
import { serveKubernetes } from './kubernetes.ts'

export const SOON = { limitMs: 120_000, pauseMs: 300 }
/** Only the tables that are meant to split reach this size. */
export const SPLIT_BYTES = 2 ** 20

const PROBE = join(import.meta.dirname, 'probe.ts')
const AUTHORITY = 'cluster'
/** This is an offset from the cluster's first port. */
const OPERATOR_PORT = 60

const probed = (folder: string, main: string): NodeJS.ProcessEnv => ({
  LEAKS_FOLDER: folder,
  LEAKS_MAIN: main,
  // The text cache follows the limit of the heap.
  NODE_OPTIONS: '--expose-gc --max-old-space-size=512',
  // The image and `bin/tavola.js` make these settings.
  MALLOC_ARENA_MAX: '2',
  MALLOC_MMAP_THRESHOLD_: '500000',
  MALLOC_TRIM_THRESHOLD_: '8000000',
  UV_THREADPOOL_SIZE: '64',
})

export class Site {
  readonly folder: string
  readonly cluster: TavolaCluster
  readonly operator: Server
  readonly kubernetes = new ApiServer()
  readonly metadata: EtcdMetadata
  readonly api: Api
  readonly #files: TlsFiles
  readonly #tls: Tls
  #listener: HttpsServer | undefined

  /** `main` is the `bin/tavola.js` of the server and the storage nodes. */
  static async prepare(folder: string, main: string): Promise<Site> {
    const source = join(import.meta.dirname, 'allocator.c')
    await run('gcc', ['-shared', '-fPIC', '-o', 'allocator.node', source], { cwd: folder })
    const files = await issue(folder, AUTHORITY)
    const environment = {
      ...probed(folder, main),
      TAVOLA_PROCESSES: '1',
      TAVOLA_ENCRYPTION_KEY_FILE: await writeKeys(join(folder, 'keys'), newKey()),
      TAVOLA_ENCRYPTION_CHECK_SECONDS: '1',
      TAVOLA_CHANGES_RETENTION_MB: '1',
      TAVOLA_SPLIT_BYTES: `${SPLIT_BYTES}`,
      // Neither a split nor an election should follow from the saturated cores.
      TAVOLA_SPLIT_RATE: '0',
      TAVOLA_LEASE_SECONDS: '10',
    }
    const port = await freePorts(100)
    const sizes = { storageNodes: 4, servers: 1, patienceMs: SOON.limitMs }
    const cluster = await TavolaCluster.prepare({ port, folder, environment, main: PROBE, tls: files, ...sizes })
    const flags = {
      ...{ api: cluster.endpoints[0], etcd: cluster.etcd.urls, nats: cluster.nats!.urls, port: port + OPERATOR_PORT },
      ...{ 'tls-ca': files.ca, 'tls-cert': files.certificate, 'tls-key': files.key, 'storage-tls-secret': 'tls' },
      ...{ kubeconfig: join(folder, 'kubeconfig'), namespace: 'tavola', 'pool-nodes': 0 },
    }
    const operator = new Server({
      name: 'operator',
      command: [process.execPath, PROBE, 'operator', ...Object.entries(flags).map(pair => `--${pair.join('=')}`)],
      environment: probed(folder, MAIN),
      log: join(folder, 'operator.log'),
      ready: async () => (await fetch(`http://127.0.0.1:${flags.port}/readyz`)).ok,
    })
    return new Site(folder, cluster, operator, files, await read(files))
  }

  private constructor(folder: string, cluster: TavolaCluster, operator: Server, files: TlsFiles, tls: Tls) {
    this.folder = folder
    this.cluster = cluster
    this.operator = operator
    this.api = apiOf(cluster.endpoints[0]!)
    this.#files = files
    this.#tls = tls
    const endpoints = cluster.etcd.urls
    this.metadata = new EtcdMetadata({ endpoints, tls, prefix: 'tavola/', leaseSeconds: 5, clock: systemClock })
  }

  async start(): Promise<void> {
    this.#listener = await serveKubernetes(this.kubernetes, this.#tls, join(this.folder, 'kubeconfig'))
    // etcd and NATS inherit this. Their resident memory then stays close to what they use.
    process.env.GOGC = '25'
    await this.cluster.start()
    await this.operator.start()
  }

  async stop(): Promise<void> {
    await this.operator.stop()
    this.#listener?.close()
    await this.metadata.close()
    await this.cluster.stop()
  }

  /** Waits until no replica is moving or lagging, and `accept` accepts the status. */
  untilSettled(accept: (status: ClusterStatus) => boolean = () => true): Promise<ClusterStatus> {
    const url = `${this.cluster.endpoints[0]}/admin/cluster`
    const status = async () => (await fetch(url)).json() as Promise<ClusterStatus>
    const isSettled = ({ moves, nodes }: ClusterStatus) =>
      moves.length === 0 && nodes.every(({ live, healthy, replicas }) => live && healthy === replicas)
    return waitFor('the cluster has settled', status, found => isSettled(found) && accept(found), SOON)
  }

  /** Puts a new key before the earlier ones. */
  async addKey(): Promise<void> {
    const path = join(this.folder, 'keys')
    await writeKeys(path, newKey(), (await readFile(path, 'utf8')).trim())
  }

  /** Replaces the certificate of all processes, and waits until the storage nodes present the new one. */
  async renewCertificate(): Promise<void> {
    const renewed = await issueAnother(this.folder, AUTHORITY, 'renewed', ['IP:127.0.0.1', 'DNS:localhost'])
    const { fingerprint256 } = new X509Certificate(await readFile(renewed.certificate))
    await Promise.all([rename(renewed.key, this.#files.key), rename(renewed.certificate, this.#files.certificate)])
    for (const { name, address } of this.cluster.processes().filter(({ role }) => role === 'storage')) {
      const presented = async (): Promise<string> => {
        const socket = connect({ host: '127.0.0.1', port: Number(new URL(address).port), ...tlsOptions(this.#tls) })
        await once(socket, 'secureConnect')
        const certificate = socket.getPeerCertificate()
        socket.resume().end()
        return certificate.fingerprint256
      }
      await waitFor(`${name} has the new certificate`, presented, found => found === fingerprint256, SOON)
    }
  }
}

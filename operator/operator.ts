/** Starts the operator process, which reconciles while it holds the leader lease. */

import { hostname } from 'node:os'
import { type Clock, systemClock } from '../server/base/clock.ts'
import { FatalError } from '../server/base/fatal-error.ts'
import { readPem } from '../server/base/files/text-file.ts'
import type { Logger } from '../server/base/logger.ts'
import { systemRandom } from '../server/base/random.ts'
import type { SecretMetadataDeps } from '../server/cluster/state/secrets/secret-metadata.ts'
import { endpointOf, listen } from '../server/gateway/http/listener.ts'
import { createStatusApp } from '../server/gateway/http/status.ts'
import type { Metadata } from '../server/ports/metadata/metadata.ts'
import { scraper } from '../server/telemetry/scrape.ts'
import { installationMetrics } from '../server/telemetry/service-metrics.ts'
import type { Api } from './dataplane/api.ts'
import { httpApi } from './dataplane/http-api.ts'
import { KubeClient } from './kube/client.ts'
import { type Connection, type ConnectionOptions, connect, ownNamespace } from './kube/connection.ts'
import { Election } from './kube/election.ts'
import { recorder } from './kube/recorder.ts'
import { operatorMetrics } from './metrics.ts'
import { migrateStoredVersions } from './migrations/stored-versions.ts'
import { ClockCheck } from './reconcilers/clock-check.ts'
import type { ClientSettings, Tenancy } from './reconcilers/context.ts'
import type { StorageSettings } from './specs/storage.ts'
import { Supervisor } from './supervisor.ts'

export type OperatorOptions = Pick<Tenancy, 'sharedNamespaces' | 'poolNamespaces' | 'secretNamespaces'> & {
  /** The URL of the DynamoDB API. */
  api: string
  /** The PEM files for an HTTPS API. */
  apiCa?: string
  apiCert?: string
  apiKey?: string
  /** The URL and the CA file that applications get; by default the operator's own. */
  clientEndpoint?: string
  clientCa?: string
  /** The URL of the NATS port that applications get. Without it, the installation has none. */
  clientNats?: string
  /** The mode of the API servers. */
  auth?: 'open' | 'permissive' | 'required'
  region: string
  /** The listen address for health and metrics. */
  host: string
  port: number
  metricsTokenFile?: string
  /** The namespace of the Lease and of adopted Tables; by default that of the pod. */
  namespace?: string
  /** The namespaces to watch besides its own; all if undefined. */
  watchNamespaces?: string[]
  kubeconfig?: string
  /** The duration of the leader lease. */
  electionSeconds?: number
  storage: StorageSettings
  /** The unchecked settings of cluster scaling. */
  scaling?: object
  poolNodes: number
  poolSize: string
  poolStorageClass?: string
  logger: Logger
  resyncMs?: number
}

export type OperatorDeps = {
  metadata: Metadata
  /** The key providers of the API servers. By default there are none. */
  encryption?: SecretMetadataDeps['encryption']
  connection?: Connection
  api?: Api
  clock?: Clock
  /** Called once when the lease is lost. It must end the process. */
  lost(): void
}

export type StartedOperator = {
  /** The HTTP address of its health and metrics. */
  endpoint: string
  /** Stops reconciling, and gives up the leader lease. */
  close(): Promise<void>
}

const LEASE = 'tavola-operator'

/** Closes the metadata when it closes. Errors: FatalError. */
export async function startOperator(options: OperatorOptions, deps: OperatorDeps): Promise<StartedOperator> {
  const { logger, region, storage } = options
  const { metadata, encryption, clock = systemClock } = deps
  const namespace = options.namespace ?? namespaceOf(options.kubeconfig)
  const clockCheck = new ClockCheck(clock, logger)
  const onDate = (date: string | undefined) => clockCheck.hear('Kubernetes', date)
  const client = new KubeClient(deps.connection ?? (await connected(options.kubeconfig, { onDate })))
  const tls = { ca: options.apiCa, cert: options.apiCert, key: options.apiKey }
  const apiOf = (metadata: Metadata) =>
    deps.api ??
    httpApi({ endpoint: options.api, region, metadata, tls, onDate: date => clockCheck.hear('Tavola', date) })
  const identity = `${hostname()}_${systemRandom.uuid().slice(0, 8)}`
  const record = recorder(client, clock, logger, identity)
  const { poolNodes: nodes, poolSize: size, poolStorageClass: storageClassName } = options
  const defaults = { namespace, nodes, size, ...(storageClassName !== undefined && { storageClassName }) }
  const supervisor = new Supervisor(
    { client, apiOf, metadata, encryption, record, clock, clockCheck, logger },
    {
      storage,
      defaults,
      tenancy: tenancyOf(options, namespace),
      clients: clientsOf(options),
      scaling: options.scaling,
      resyncMs: options.resyncMs,
    },
  )
  let isElected = false
  const closed = new AbortController()
  let migration: Promise<void> | undefined
  const elected = () => {
    isElected = true
    logger.info({ identity }, 'this operator is elected')
    supervisor.start()
    if (!options.watchNamespaces) migration = migrateStoredVersions({ client, clock, logger }, closed.signal)
  }
  const lost = () => {
    isElected = false
    logger.error({ identity }, 'lost the leader lease; stopping')
    deps.lost()
  }
  const { electionSeconds: leaseSeconds } = options
  const election = new Election(
    { client, clock, logger },
    { namespace, name: LEASE, identity, leaseSeconds },
    elected,
    lost,
  )
  const metrics = scraper([...operatorMetrics(supervisor, () => isElected), ...installationMetrics(supervisor)])
  const server = await listen(
    createStatusApp({ ready: () => true, metrics, metricsTokenFile: options.metricsTokenFile }),
    options,
  )
  election.start()
  return {
    endpoint: endpointOf(server),
    async close() {
      closed.abort()
      await migration
      await supervisor.stop()
      await election.stop()
      await server.close(0)
      await metadata.close()
    },
  }
}

function tenancyOf(options: OperatorOptions, home: string): Tenancy {
  const isolates = options.auth === 'required'
  // Storage pods can read the metadata, so whoever controls their namespace controls every account.
  const { sharedNamespaces, secretNamespaces, watchNamespaces, poolNamespaces = isolates ? [] : undefined } = options
  const namespaces = watchNamespaces && [...new Set([home, ...watchNamespaces])]
  return { isolates, sharedNamespaces, secretNamespaces, poolNamespaces, namespaces }
}

function clientsOf(options: OperatorOptions): ClientSettings {
  const { api, apiCa, region, clientEndpoint = api, clientCa = apiCa, clientNats: natsUrl } = options
  return { endpoint: clientEndpoint, region, natsUrl, readCa: async () => clientCa && String(await readPem(clientCa)) }
}

async function connected(kubeconfig: string | undefined, options: ConnectionOptions): Promise<Connection> {
  try {
    return await connect(kubeconfig, options)
  } catch (error) {
    throw new FatalError(`Kubernetes cannot be reached: ${(error as Error).message}.`)
  }
}

function namespaceOf(kubeconfig: string | undefined): string {
  try {
    return ownNamespace(kubeconfig)
  } catch (error) {
    throw new FatalError(`The kubeconfig cannot be read: ${(error as Error).message}.`)
  }
}

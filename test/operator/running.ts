/** An operator in the test's own process, on the tests' Kubernetes: it can be cut off, slowed down, and broken off at any point. */

import { httpApi } from '../../operator/dataplane/http-api.ts'
import { type Connection, connect } from '../../operator/kube/connection.ts'
import { startOperator } from '../../operator/operator.ts'
import { type Logger, silent } from '../../server/base/logger.ts'
import { openMetadata } from '../../server/main/adapters/cluster-adapters.ts'
import type { RunningNode } from '../../server/main/common.ts'
import type { Kubernetes } from '../kubernetes/kubernetes.ts'
import { ETCD, type Installation, NAMESPACE } from './installation.ts'
import { KillSwitch } from './kill-switch.ts'

export type RunningOperator = RunningNode & {
  /** Whether it ended by itself, because it was not elected any more. */
  isLost(): boolean
}

export type OperatorSettings = {
  logger?: Logger
  /** Stands between the operator and the API server. */
  through?: (connection: Connection) => Connection
  /** Counts what it does, and breaks it off. */
  killSwitch?: KillSwitch
  electionSeconds?: number
  poolNodes?: number
  scaling?: object
  poolSize?: string
  watchNamespaces?: string[]
}

export async function runOperator(
  kubernetes: Kubernetes,
  installation: Installation,
  settings: OperatorSettings = {},
): Promise<RunningOperator> {
  const {
    killSwitch = new KillSwitch(),
    logger = silent,
    through = connection => connection,
    electionSeconds = 15,
    poolNodes = 0,
  } = settings
  const connection = killSwitch.connection(through(await connect(kubernetes.kubeconfig)))
  const cluster = { etcd: [installation.etcd], prefix: 'tavola', leaseSeconds: 5, tls: undefined }
  const storage = { image: 'tavola', etcd: [ETCD], nats: [], log: 'etcd' as const, logReplicas: 1, prefix: 'tavola' }
  const region = 'us-east-1'
  const metadata = await openMetadata(cluster, undefined)
  let isLost = false
  const node = await startOperator(
    {
      ...{ api: installation.api, region, host: '127.0.0.1', port: 0, namespace: NAMESPACE, electionSeconds },
      ...{
        auth: installation.auth,
        poolNodes,
        poolSize: settings.poolSize ?? '1Gi',
        scaling: settings.scaling,
        watchNamespaces: settings.watchNamespaces,
        logger,
        storage: { ...storage, region, logLevel: 'info' },
      },
    },
    {
      metadata: killSwitch.metadata(metadata),
      api: killSwitch.api(httpApi({ endpoint: installation.api, region, metadata })),
      connection,
      lost: () => {
        isLost = true
      },
    },
  )
  return { ...node, isLost: () => isLost }
}

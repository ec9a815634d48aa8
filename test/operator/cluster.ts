/** A control plane with an installation that the scenarios of one test file share, and the operators that they run. */
import type { DynamoDB } from '@aws-sdk/client-dynamodb'
import { waitForSuccess } from '../../scripts/harness/wait.ts'
import { clientOf } from '../helpers/clients.ts'
import { isRefused } from '../kubernetes/client.ts'
import { type Kubernetes, type KubernetesOptions, startKubernetes } from '../kubernetes/kubernetes.ts'
import { type Installation, install, NAMESPACE } from './installation.ts'
import { type OperatorSettings, type RunningOperator, runOperator } from './running.ts'

const LEASE = `/apis/coordination.k8s.io/v1/namespaces/${NAMESPACE}/leases/tavola-operator`

export class Cluster {
  kubernetes!: Kubernetes
  installation!: Installation
  /** This client works only with open authentication. */
  db!: DynamoDB
  readonly #operators: RunningOperator[] = []

  async start(options: KubernetesOptions = {}, auth: Installation['auth'] = 'open'): Promise<void> {
    this.kubernetes = await startKubernetes(options)
    this.installation = await install(this.kubernetes, 1, auth)
    this.db = clientOf(this.installation.api, { maxAttempts: 8 })
  }

  async stop(): Promise<void> {
    this.db?.destroy()
    await this.#closeOperators()
    await this.kubernetes?.stop()
  }

  async addOperator(settings: OperatorSettings = {}): Promise<RunningOperator> {
    // After an outage of the API server, the nodes and with them etcd's Service may be unready for a while.
    await waitForSuccess('etcd is reachable', async () => (await fetch(`${this.installation.etcd}/health`)).ok)
    const operator = await runOperator(this.kubernetes, this.installation, settings)
    this.#operators.push(operator)
    return operator
  }

  async endOperators(): Promise<void> {
    await this.#closeOperators()
    // A killed operator has not released its lease. Do not wait for the expiry.
    await this.kubernetes.client.remove(LEASE).catch(error => {
      if (!isRefused(error, 404)) throw error
    })
  }

  /** Starts an operator in place of all that run. */
  async replaceOperator(settings: OperatorSettings = {}): Promise<RunningOperator> {
    await this.endOperators()
    return this.addOperator(settings)
  }

  async #closeOperators(): Promise<void> {
    for (const operator of this.#operators.splice(0)) await operator.close()
  }
}

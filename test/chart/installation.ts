/** A release of the chart on the tests' Kubernetes, and the ways in which its users reach it. */
import { hash } from 'node:crypto'
import { once } from 'node:events'
import { request as httpRequest, type IncomingMessage } from 'node:http'
import { Agent, request as httpsRequest } from 'node:https'
import { text } from 'node:stream/consumers'
import { waitFor } from '../../scripts/harness/wait.ts'
import type { Credentials } from '../../server/gateway/signing/sign.ts'
import { clientConfig } from '../helpers/clients.ts'
import { secret } from '../kubernetes/kubelet/environment.ts'
import type { Kubernetes } from '../kubernetes/kubernetes.ts'
import { isReady } from '../kubernetes/objects.ts'
import { CHART } from './chart.ts'

export const NAMESPACE = 'data'
export const RELEASE = 'shop'
export const SERVICE = `${RELEASE}-tavola`
export const REGION = 'us-east-1'
/** The values of a small installation. */
export const SMALL = ['server.autoscaling.enabled=false', 'server.replicas=1', 'operator.replicas=1']
/** The spec of a Table with the key `id`. */
export const KEYS = {
  attributeDefinitions: [{ attributeName: 'id', attributeType: 'S' }],
  keySchema: [{ attributeName: 'id', keyType: 'HASH' }],
}
export const ALLOW_ALL = { Version: '2012-10-17', Statement: [{ Effect: 'Allow', Action: '*', Resource: '*' }] }

export type Condition = { type: string; status: string; reason: string; message: string }
type Workload = {
  metadata: { name: string; generation: number }
  spec: { replicas: number }
  status: { observedGeneration?: number; replicas?: number; updatedReplicas?: number; readyReplicas?: number }
}

export class Installation {
  readonly kubernetes: Kubernetes
  readonly #release: string

  constructor(kubernetes: Kubernetes, release = RELEASE) {
    this.#release = release
    this.kubernetes = kubernetes
  }

  /** Creates the release's namespace with the strictest pod security standard. */
  async createRestrictedNamespace(): Promise<void> {
    const labels = { 'pod-security.kubernetes.io/enforce': 'restricted' }
    await this.kubernetes.client.create('/api/v1/namespaces', { metadata: { name: NAMESPACE, labels } })
  }

  /** Installs or upgrades the release, and returns Helm's output with the notes. */
  async helm(values: string[], flags: string[] = [], chart = CHART): Promise<string> {
    const command = [
      'upgrade',
      '--install',
      this.#release,
      chart,
      '--namespace',
      NAMESPACE,
      '--create-namespace',
      ...flags,
    ]
    return (await this.kubernetes.helm([...command, ...values.flatMap(value => ['--set', value])])).stdout
  }

  /** Waits until all pods, including the operator's pool, are up to date and ready. */
  async rolledOut(): Promise<void> {
    const list = (kind: string) =>
      this.kubernetes.client.list<Workload>(`/apis/apps/v1/namespaces/${NAMESPACE}/${kind}`)
    await waitFor('all pods are ready', async () => {
      const workloads = [...(await list('deployments')), ...(await list('statefulsets'))]
      if (!workloads.some(({ metadata }) => metadata.name === 'default-pool') || !workloads.every(isRolledOut))
        return false
      const pods = (await this.kubernetes.pods(NAMESPACE)).filter(({ spec }) => spec.restartPolicy === 'Always')
      // The operator updates the pool only after its own restart. Until then, the pool looks up to date.
      const modes = new Set(pods.map(({ metadata }) => metadata.annotations?.['tavola.dev/tls']))
      return modes.size === 1 && pods.every(pod => isReady(pod) && !pod.metadata.deletionTimestamp)
    }).catch(async (error: Error) => {
      throw new Error(`${error.message}\n${await this.describePods()}`)
    })
  }

  /** Returns the state and the last output of each pod. */
  async describePods(): Promise<string> {
    const texts = (await this.kubernetes.pods(NAMESPACE)).map(async pod => {
      const output = (await this.kubernetes.logs(pod)).trim().split('\n').slice(-4).join('\n')
      return `${pod.metadata.name} is ${isReady(pod) ? 'ready' : 'not ready'}\n${output}`
    })
    return (await Promise.all(texts)).join('\n')
  }

  async secret(name: string, namespace = NAMESPACE): Promise<Record<string, string>> {
    const data = await secret(this.kubernetes.client, namespace, name)
    return Object.fromEntries(Object.entries(data).map(([key, value]) => [key, value.toString()]))
  }

  /** Returns the value that proves a copy of the generated encryption key. */
  async keyFingerprint(): Promise<string> {
    return `encryption.keyFingerprint=${hash('sha256', (await this.secret(`${SERVICE}-encryption`)).key!)}`
  }

  /** Reads the key of a Secret; by default the administrator's. */
  async key(name = `${SERVICE}-admin`, namespace = NAMESPACE): Promise<Credentials> {
    const { AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY } = await this.secret(name, namespace)
    return { accessKeyId: AWS_ACCESS_KEY_ID!, secretAccessKey: AWS_SECRET_ACCESS_KEY! }
  }

  /** Returns the HTTPS endpoint on this machine and the CA that verifies it. */
  async https(): Promise<{ endpoint: string; ca: string }> {
    const url = await this.kubernetes.reach(`${SERVICE}.${NAMESPACE}:8443`)
    return { endpoint: url.replace('http:', 'https:'), ca: (await this.secret(`${SERVICE}-https`))['ca.crt']! }
  }

  /** Returns the configuration of an AWS SDK client that uses HTTPS. */
  async clientConfig(key?: Credentials) {
    const { endpoint, ca } = await this.https()
    const requestHandler = { httpsAgent: new Agent({ ca, keepAlive: true }) }
    return clientConfig(endpoint, {
      region: REGION,
      credentials: key ?? (await this.key()),
      maxAttempts: 8,
      requestHandler,
    })
  }

  async get(url: string, headers: Record<string, string> = {}): Promise<{ status: number; body: string }> {
    const request = url.startsWith('https:') ? httpsRequest : httpRequest
    const options = { headers, agent: false, ca: (await this.https()).ca }
    const [response] = (await once(request(url, options).end(), 'response')) as [IncomingMessage]
    return { status: response.statusCode!, body: await text(response) }
  }

  /** Applies a custom resource. `id` is `namespace/name`. */
  async apply(kind: string, id: string, spec: object, version = 'v1beta1'): Promise<void> {
    const [namespace, name] = id.split('/')
    const resource = { apiVersion: `tavola.dev/${version}`, kind, metadata: { name, namespace }, spec }
    await this.kubernetes.client.apply(pathOf(kind, id, version), resource)
  }

  /** Waits until a custom resource has a condition with these fields, and returns it. */
  async condition(kind: string, id: string, fields: Partial<Condition> = {}, version = 'v1beta1'): Promise<Condition> {
    const wanted = Object.entries({ type: 'Ready', status: 'True', ...fields }) as [keyof Condition, string][]
    let conditions: Condition[] = []
    return waitFor(`${kind} ${id} has the condition ${wanted.join(' ')}`, async () => {
      conditions = (await this.status(kind, id, version)).conditions ?? []
      return conditions.find(condition => wanted.every(([name, value]) => condition[name] === value))
    }).catch(async (error: Error) => {
      const lines = conditions.map(condition => JSON.stringify(condition))
      throw new Error([error.message, ...lines, await this.describePods()].join('\n'))
    })
  }

  async status(kind: string, id: string, version = 'v1beta1') {
    type Status = { conditions?: Condition[]; [field: string]: unknown }
    return (await this.kubernetes.client.get<{ status?: Status }>(pathOf(kind, id, version))).status ?? {}
  }
}

function pathOf(kind: string, id: string, version: string): string {
  const [namespace, name] = id.split('/')
  return `/apis/tavola.dev/${version}/namespaces/${namespace}/${kind.toLowerCase()}s/${name}`
}

function isRolledOut({ metadata, spec, status }: Workload): boolean {
  const counts = [status.replicas, status.updatedReplicas, status.readyReplicas]
  return status.observedGeneration === metadata.generation && counts.every(count => count === spec.replicas)
}

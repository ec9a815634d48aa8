/** The release `tavola` in the namespace `tavola`, as its administrator sees it. */

import { waitFor, waitForSuccess } from '../../scripts/harness/wait.ts'
import type { ClusterStatus } from '../../server/cluster/controller/cluster-status.ts'
import { commandsOf, type Terminal } from './terminal.ts'

type Workload = {
  metadata: { name: string; generation: number }
  spec: { replicas: number }
  status: { observedGeneration?: number; replicas?: number; readyReplicas?: number; updatedReplicas?: number }
}

/** Each look starts a program, which takes CPU from the cluster. */
export const SLOWLY = { limitMs: 600_000, pauseMs: 3000 }

export class Installation {
  readonly terminal: Terminal

  constructor(terminal: Terminal) {
    this.terminal = terminal
  }

  async kubectl(line: string, input?: string): Promise<string> {
    return (await this.terminal.run(`kubectl --namespace tavola ${line}`, input)).trim()
  }

  /** Runs the manual's command with further values, and waits for the rollout. */
  async upgrade(...values: string[]): Promise<void> {
    const command = commandsOf('docs/operate/kubernetes.md', '--namespace tavola --reset-then-reuse-values').trim()
    await this.terminal.run([command, ...values.map(value => `--set ${value}`)].join(' '))
    await this.untilHealthy()
  }

  /** It is repeated, because the pod in which it runs can be on its way out. */
  status(): Promise<ClusterStatus> {
    const read = async () => JSON.parse(await this.terminal.run('kubectl tavola status --json'))
    return waitForSuccess('the status can be read', read, SLOWLY)
  }

  /** Waits until all pods are current and ready, and the status has no problem. */
  async untilHealthy(): Promise<ClusterStatus> {
    const look = async () => {
      const unready = await this.#unready()
      return unready.length > 0 ? { problems: unready } : this.status()
    }
    return (await waitFor('all is healthy', look, ({ problems }) => problems.length === 0, SLOWLY)) as ClusterStatus
  }

  /** Waits until the status reports a problem with this reason. */
  async untilProblem(reason: string): Promise<void> {
    const problems = async () => (await this.status()).problems
    await waitFor(`the status reports ${reason}`, problems, all => all.some(each => each.reason === reason), SLOWLY)
  }

  /** Returns the Kubernetes node of a storage node. */
  nodeOf(storageNode: string): Promise<string> {
    return this.kubectl(
      `get pod ${storageNode.replace('default-', 'default-pool-')} --output jsonpath={.spec.nodeName}`,
    )
  }

  async podsOf(component: string): Promise<string[]> {
    const selector = `--selector app.kubernetes.io/component=${component}`
    return (await this.kubectl(`get pods ${selector} --output 'jsonpath={.items[*].metadata.name}'`)).split(' ')
  }

  async secret(name: string, key: string): Promise<string> {
    const { data } = JSON.parse(await this.kubectl(`get secret ${name} --output json`))
    return Buffer.from(data[key], 'base64').toString()
  }

  /** Returns the lines that match in the logs of all pods since a time. */
  async logged(pattern: RegExp, since: Date): Promise<string[]> {
    const pods = '--selector app.kubernetes.io/name=tavola --all-containers --prefix --max-log-requests 50'
    const logs = await this.kubectl(`logs ${pods} --tail -1 --since-time ${since.toISOString()}`)
    return logs.split('\n').filter(line => pattern.test(line))
  }

  async #unready(): Promise<string[]> {
    const { items }: { items: Workload[] } = JSON.parse(
      await this.kubectl('get deployments,statefulsets --output json'),
    )
    const isDone = ({ metadata, spec, status }: Workload) =>
      status.observedGeneration === metadata.generation &&
      [status.replicas, status.readyReplicas, status.updatedReplicas].every(count => count === spec.replicas)
    const unready = items.filter(item => !isDone(item)).map(({ metadata }) => metadata.name)
    // The operator creates the pool a moment after its own start.
    return items.some(({ metadata }) => metadata.name === 'default-pool') ? unready : [...unready, 'default-pool']
  }
}

/** The shell of a user with kubectl, Helm and one kubeconfig. Tests reach their cluster only through it. */
import { access, mkdir, mkdtemp, symlink } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { dirname, join, resolve } from 'node:path'
import { KUBECTL } from '../../scripts/kubelet/binaries.ts'
import { helmBinaryHere } from '../../scripts/kubernetes/binaries.ts'
import { type Launched, launch } from '../../scripts/process.ts'
import { CHECKOUT, examplesOf } from '../helpers/manual.ts'
import { type Cluster, type ClusterOptions, startCluster } from './cluster.ts'
import { folderOf } from './sandbox.ts'

const DIAGNOSTICS = `
kubectl get nodes,pods,pvc,pdb,tables.tavola.dev --all-namespaces --output wide >overview.txt
kubectl get events --all-namespaces --sort-by .lastTimestamp >events.txt
kubectl describe pods,tables.tavola.dev --all-namespaces >described.txt
kubectl get pods --namespace tavola --output yaml --show-managed-fields >pods.yaml
kubectl cluster-info dump --namespaces tavola --output-directory dump`

export class Terminal {
  /** The working folder. It is kept, because it has the logs. */
  readonly folder: string
  readonly #cluster: Cluster

  private constructor(folder: string, cluster: Cluster) {
    this.folder = folder
    this.#cluster = cluster
  }

  /** Uses the cluster of TAVOLA_TEST_KUBECONFIG, or else starts one. A default kubeconfig is never used. */
  static async open(options: ClusterOptions): Promise<Terminal> {
    const folder = await mkdtemp(join(tmpdir(), 'tavola-kubelet-'))
    const logs = join(folder, 'logs')
    await mkdir(logs)
    for (const name of ['helm', 'docs']) await symlink(join(CHECKOUT, name), join(folder, name))
    console.error(`The logs are in ${logs}.`)
    const given = process.env.TAVOLA_TEST_KUBECONFIG
    if (!given) return new Terminal(folder, await startCluster(options, logs))
    const setPower = () => Promise.reject(new Error("Only the nodes of the test's own cluster can be switched off."))
    const terminal = new Terminal(folder, { kubeconfig: resolve(given), inNetwork: [], setPower, stop: async () => {} })
    // Without a file or a context, kubectl and Helm would look for a cluster elsewhere.
    await access(given)
    await terminal.run('kubectl config current-context')
    return terminal
  }

  /** Starts a script that stops at its first failing command. Its input stays open. */
  start(script: string): Launched {
    const programs = [folderOf(KUBECTL), dirname(helmBinaryHere()), join(CHECKOUT, 'bin')]
    const own = join(this.folder, 'home')
    const env = {
      ...Object.fromEntries(Object.entries(process.env).filter(([name]) => !/^(HELM|KUBERNETES)_/.test(name))),
      PATH: [...programs, process.env.PATH].join(':'),
      KUBECONFIG: this.#cluster.kubeconfig,
      KUBECACHEDIR: own,
      HELM_CACHE_HOME: own,
      HELM_CONFIG_HOME: own,
      AWS_EC2_METADATA_DISABLED: 'true',
    }
    const command = [...this.#cluster.inNetwork, 'bash', '-e', '-o', 'pipefail', '-c', script]
    return launch(command, { cwd: this.folder, env, stdio: 'pipe' })
  }

  /** Returns the output of a script. Errors: it fails. */
  async run(script: string, input = ''): Promise<string> {
    const { child, exit, stdout, stderr } = this.start(script)
    child.stdin!.end(input || undefined)
    const { code, signal } = await exit
    if (code !== 0) throw new Error(`This script failed (${signal ?? code}):\n${script}\n${stdout()}${stderr()}`)
    return stdout()
  }

  /** Does some work while a `kubectl port-forward` runs. */
  async forwarding<T>(command: string, work: () => Promise<T>): Promise<T> {
    const forward = this.start(`exec ${command}`)
    try {
      await forward.prints(/Forwarding from/)
      return await work()
    } finally {
      await forward.kill()
    }
  }

  /** Kills all processes of a node without warning, or starts it again. */
  setPower(node: string, power: 'on' | 'off'): Promise<void> {
    return this.#cluster.setPower(node, power)
  }

  /** Returns the containers that have restarted, each with the reason of its last end. */
  async restarts(): Promise<string[]> {
    type Container = { name: string; restartCount: number; lastState: object }
    type Pod = { metadata: { name: string }; status: { containerStatuses?: Container[] } }
    const pods: Pod[] = JSON.parse(await this.run('kubectl get pods --namespace tavola --output json')).items
    return pods.flatMap(({ metadata, status: { containerStatuses = [] } }) =>
      containerStatuses
        .filter(({ restartCount }) => restartCount > 0)
        .map(({ name, lastState }) => `${metadata.name}/${name}: ${JSON.stringify(lastState)}`),
    )
  }

  /** Saves the state of the cluster among the logs, and stops the cluster if it is the test's own. */
  async close(): Promise<void> {
    await this.run(`set +e; cd logs; ${DIAGNOSTICS}`).catch(error => console.error(error.message))
    await this.#cluster.stop()
  }
}

/** Returns the shell example of a page that contains this text. Errors: there is none. */
export function commandsOf(page: string, text: string): string {
  const example = examplesOf(page).find(({ language, code }) => language === 'sh' && code.includes(text))
  if (!example) throw new Error(`${page} has no example with ${text}`)
  return example.code
}

/** The nodes already have the images. */
export function withoutBuild(commands: string): string {
  return commands.replace(/^docker .*\n/m, '')
}

/** Returns the name that a page gives to the image. */
export function imageOf(page: string): string {
  return /docker build .*?-t (\S+)/.exec(commandsOf(page, 'docker build'))![1]!
}

/** Returns the commands of a numbered step in Helm's notes. */
export function stepOf(notes: string, step: number): string {
  return new RegExp(`^${step}\\. .*\\n((?: {3}.*\\n)+)`, 'm').exec(notes)![1]!.trim()
}

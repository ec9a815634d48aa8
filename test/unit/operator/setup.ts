/** Runs the elected operator against a fake Kubernetes and fake API servers, with a manual clock. */

import { type Api, ApiError } from '../../../operator/dataplane/api.ts'
import type { ClusterState } from '../../../operator/dataplane/state.ts'
import { KubeClient } from '../../../operator/kube/client.ts'
import type { StatefulSet } from '../../../operator/kube/objects.ts'
import type { Recorder } from '../../../operator/kube/recorder.ts'
import { ClockCheck, type TimeSource } from '../../../operator/reconcilers/clock-check.ts'
import type { Tenancy } from '../../../operator/reconcilers/context.ts'
import { TABLES, type Table, type TableSpec } from '../../../operator/resources/table.ts'
import { Supervisor, type SupervisorDeps } from '../../../operator/supervisor.ts'
import { silent } from '../../../server/base/logger.ts'
import { systemRandom } from '../../../server/base/random.ts'
import { tableKey } from '../../../server/cluster/state/records.ts'
import { qualifiedName } from '../../../server/data/model/account.ts'
import type { TableRecord } from '../../../server/data/model/table.ts'
import { LocalMetadata } from '../../../server/ports/metadata/local/local.ts'
import { ManualClock } from '../../helpers/manual-clock.ts'
import { ApiServer } from './apiserver.ts'
import { POOL_DEFAULTS, recordOf, STORAGE, tableOf } from './tables.ts'
import { connectionTo } from './transport.ts'

const REALM = { account: '123456789012', region: 'us-east-1' }

export class OperatorSetup {
  readonly clock = new ManualClock()
  /** How far each clock is ahead of `clock`, in milliseconds. */
  readonly ahead: Record<TimeSource | 'operator', number> = { operator: 0, Kubernetes: 0, Tavola: 0 }
  readonly kubernetes = new ApiServer()
  readonly client = new KubeClient(
    connectionTo({
      send: async request => this.#dated('Kubernetes', await this.kubernetes.send(request)),
      lines: (path, query, signal) => this.kubernetes.lines(path, query, signal),
    }),
  )
  readonly metadata = new LocalMetadata(':memory:', systemRandom)
  /** The mutating DynamoDB operations that were called. They have no effect. */
  readonly calls: string[] = []
  /** The error that mutating operations throw. */
  refusal: ApiError | undefined
  /** The accounts in which those operations were called. */
  readonly accounts = new Set<string | undefined>()
  /** The responses of reading operations. */
  readonly answers: Record<string, object> = { DescribeTable: {} }
  tenancy: Tenancy = {}
  scaling: object | undefined
  encryption: SupervisorDeps['encryption']
  /** A test can replace parts of the fake API. */
  api: Partial<Api> = {}
  readonly events: string[] = []
  ca: string | undefined = 'first CA'
  natsUrl: string | undefined
  isSilent = false
  stateError: ApiError | undefined
  storage = STORAGE
  problems: ClusterState['problems'] = []
  partitions: ClusterState['partitions'] = []
  tableJobs: ClusterState['tableJobs']
  indexBuilds: ClusterState['indexBuilds']
  /** Replicas of every table; undefined as long as the servers do not know them yet. */
  replicas: number | undefined = 3
  supervisor: Supervisor | undefined
  #clockCheck: ClockCheck | undefined

  /** Starts the operator; `leave` stops it. */
  async operate(): Promise<void> {
    const { client, metadata, encryption } = this
    const clock = { ...this.clock, now: () => this.clock.now() + this.ahead.operator }
    const clockCheck = new ClockCheck(clock, silent)
    this.#clockCheck = clockCheck
    const api = {
      call: async (operation: string, _: object, account?: string) => this.#call(operation, account),
      mapping: async () => ({}),
      cluster: async () => this.#dated('Tavola', await this.#state()),
      ...this.api,
    }
    const record: Recorder = (_, __, reason, note) => this.events.push(`${reason}: ${note}`)
    const deps = { client, apiOf: () => api, metadata, encryption, clock, clockCheck, logger: silent, record }
    const clients = {
      endpoint: 'https://tavola.test',
      region: REALM.region,
      natsUrl: this.natsUrl,
      readCa: async () => this.ca,
    }
    this.supervisor = new Supervisor(deps, {
      storage: this.storage,
      defaults: POOL_DEFAULTS,
      tenancy: this.tenancy,
      scaling: this.scaling,
      clients,
    })
    this.supervisor.start()
    await this.pass()
  }

  async leave(): Promise<void> {
    await this.supervisor?.stop()
  }

  /** Advances the clock far enough for pending reconciliations. */
  pass(ms = 10_000): Promise<void> {
    return this.clock.advance(ms)
  }

  /** Writes a table record, or deletes it if `members` is undefined. */
  async become(name: string, members: Partial<TableRecord> | undefined): Promise<void> {
    const key = tableKey({ ...REALM, account: members?.account ?? REALM.account }, name)
    const value = JSON.stringify(recordOf(name, members))
    await this.metadata.commit({ guards: [], ...(members ? { puts: [{ key, value }] } : { deletes: [key] }) })
  }

  async make(name: string, spec: Partial<TableSpec> = {}, metadata: object = {}): Promise<void> {
    await this.client.create(TABLES, tableOf(name, spec, metadata))
    await this.pass()
  }

  async change(name: string, spec: Partial<TableSpec>): Promise<void> {
    await this.client.merge(TABLES, { metadata: { namespace: 'shop', name }, spec } as never)
    await this.pass()
  }

  async delete(name: string): Promise<void> {
    await this.client.delete(TABLES, this.table(name)!)
    await this.pass()
  }

  table(name: string, namespace = 'shop'): Table | undefined {
    return this.kubernetes.get(TABLES.plural, `${namespace}/${name}`)
  }

  /** Returns the names of all StatefulSets except the default pool. */
  workloads(): string[] {
    const sets = this.kubernetes.list<StatefulSet>('statefulsets').map(({ metadata }) => metadata.name)
    return sets.filter(name => name !== 'default-pool')
  }

  /** Gives the operator the `Date` header that would come with this response. */
  #dated<T>(source: TimeSource, response: T): T {
    this.#clockCheck?.hear(source, new Date(this.clock.now() + this.ahead[source]).toUTCString())
    return response
  }

  async #call(operation: string, account: string | undefined): Promise<object> {
    if (this.answers[operation]) return this.answers[operation]
    this.accounts.add(account)
    this.calls.push(operation)
    if (this.refusal) throw this.refusal
    return {}
  }

  /** Reports a running node for each desired pod. */
  async #state(): Promise<ClusterState> {
    if (this.stateError) throw this.stateError
    if (this.isSilent) throw new ApiError('NoAnswer', 'nobody is there')
    const nodes = this.kubernetes.list<StatefulSet>('statefulsets').flatMap(({ metadata, spec }) => {
      const pool = metadata.labels!['tavola.dev/pool']!
      const node = { pool, zone: 'z', live: true, draining: false, replicas: 0, healthy: 0, empty: true }
      return Array.from({ length: spec.replicas! }, (_, i) => ({ ...node, name: `${pool}-${i}` }))
    })
    const { replicas: wanted } = this
    const records = wanted === undefined ? [] : await this.metadata.list('tables/')
    const tables = records.map(({ value }) => {
      const name = qualifiedName(JSON.parse(value) as TableRecord)
      return { name, pool: 'p', partitions: 1, replicas: { wanted: wanted!, healthy: wanted! } }
    })
    const { partitions, problems, tableJobs, indexBuilds } = this
    return { nodes, tables, partitions, problems, tableJobs, indexBuilds }
  }
}

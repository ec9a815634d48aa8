/** Connects the watches, the work queue and the reconcilers of the elected operator. */

import type { Clock } from '../server/base/clock.ts'
import type { Logger } from '../server/base/logger.ts'
import { ROLES, USERS } from '../server/ports/metadata/keys.ts'
import type { Metadata } from '../server/ports/metadata/metadata.ts'
import type { Api } from './dataplane/api.ts'
import type { Mappings } from './dataplane/mappings.ts'
import type { Records } from './dataplane/records.ts'
import { ScalableTargets } from './dataplane/scalable-targets.ts'
import type { Cache } from './kube/cache.ts'
import type { KubeClient } from './kube/client.ts'
import { isConflict } from './kube/errors.ts'
import { type Kind, keyOf, partsOf } from './kube/kinds.ts'
import type { CustomResource, KubeObject } from './kube/objects.ts'
import type { Recorder } from './kube/recorder.ts'
import { migrateClaimPools } from './migrations/claim-pools.ts'
import { Observer } from './observer.ts'
import { Queue } from './queue/queue.ts'
import { reconcileIdentity, recordOwners } from './reconcilers/access/identity.ts'
import { KEY } from './reconcilers/access/key.ts'
import { ROLE } from './reconcilers/access/role.ts'
import { inNamespace } from './reconcilers/account.ts'
import { adopt } from './reconcilers/adoption.ts'
import { reconcileBackup } from './reconcilers/backup.ts'
import { allCaches, type Caches, cachesOf, follow } from './reconcilers/caches.ts'
import { tablesNamed } from './reconcilers/claims.ts'
import type { ClockCheck } from './reconcilers/clock-check.ts'
import type { ClientSettings, Context, Tenancy } from './reconcilers/context.ts'
import { resolved } from './reconcilers/pool/choice.ts'
import { reconcilePool } from './reconcilers/pool/reconcile.ts'
import { reconcileQuotas } from './reconcilers/quotas.ts'
import { reconcileRehearsal } from './reconcilers/rehearsal.ts'
import { reconcileRetention, recordedSchedules } from './reconcilers/retention.ts'
import { reportActivity } from './reconcilers/scaling/capacity.ts'
import { loadPlans, reconcileScaling } from './reconcilers/scaling/reconcile.ts'
import { reconcileSchedule, scheduleOf } from './reconcilers/schedule.ts'
import { refusalOf, refuse, sweepNamespaces } from './reconcilers/succession.ts'
import { reconcileTable } from './reconcilers/table/reconcile.ts'
import { reconcileRestore } from './reconcilers/table-restore.ts'
import { reconcileTrigger } from './reconcilers/trigger/reconcile.ts'
import { labelZone } from './reconcilers/zone-label.ts'
import { BACKUPS, RESTORE_REHEARSALS } from './resources/backup.ts'
import { STREAM_TRIGGERS, type StreamTrigger } from './resources/stream-trigger.ts'
import { TABLES, type Table } from './resources/table.ts'
import { TABLE_RESTORES } from './resources/table-restore.ts'
import { DEFAULT_POOL, locationOf, poolIdOf, sharedWorkload } from './specs/names.ts'
import { type DefaultPool, poolKey } from './specs/pool.ts'
import { clusterScalingOf } from './specs/scaling-settings.ts'
import { type StorageSettings, WORKLOAD_LABEL } from './specs/storage.ts'

export type WorkDeps = {
  client: KubeClient
  api: Api
  metadata: Metadata
  records: Records
  mappings: Mappings
  rememberedAccounts: ReadonlyMap<string, string>
  record: Recorder
  clock: Clock
  clockCheck: ClockCheck
  logger: Logger
}

export type WorkOptions = {
  storage: StorageSettings
  defaults: DefaultPool
  tenancy: Tenancy
  clients: ClientSettings
  scaling?: object
  /** The number of concurrent reconciliations. */
  workers?: number
  /** The interval at which unchanged objects are reconciled again. */
  resyncMs?: number
}

type Reconciler = (key: string, context: Context) => Promise<number | undefined>

const PRUNE_MS = 3_600_000
const ORPHANS_MS = 60_000

/** Runs a reconciler inside the account of its resource's namespace. */
function scoped(reconcile: Reconciler): Reconciler {
  return async (key, context) => reconcile(key, await inNamespace(partsOf(key)[0], context))
}

/** Works like `scoped`, but only reports the refusal while the account belongs to an earlier namespace. */
function admitted<T extends CustomResource>(
  kind: Kind<T>,
  cacheOf: (caches: Caches) => Cache<T>,
  reconcile: Reconciler,
): Reconciler {
  return scoped(async (key, context) => {
    const cache = cacheOf(context.caches)
    const resource = cache.get(key)
    const refusal = resource && (await refusalOf(partsOf(key)[0], context))
    // A resource that has been replaced meanwhile is queued again.
    if (cache.get(key)?.metadata.uid !== resource?.metadata.uid) return undefined
    return refusal ? refuse(kind, cache.get(key)!, cache, refusal, context) : reconcile(key, context)
  })
}

/** A key or role outlives its resource if that was removed by force, or if etcd was restored from an older snapshot. */
async function queueOrphans(context: Context): Promise<number> {
  const { keys, roles } = context.caches
  for (const key of await recordOwners(USERS, context)) if (!keys.get(key)) context.queueIdentity('key', key)
  for (const key of await recordOwners(ROLES, context)) if (!roles.get(key)) context.queueIdentity('role', key)
  return ORPHANS_MS
}

const RECONCILERS = {
  table: admitted(TABLES, caches => caches.tables, reconcileTable),
  backup: admitted(BACKUPS, caches => caches.backups, reconcileBackup),
  trigger: admitted(STREAM_TRIGGERS, caches => caches.triggers, reconcileTrigger),
  rehearsal: admitted(RESTORE_REHEARSALS, caches => caches.rehearsals, reconcileRehearsal),
  restore: admitted(TABLE_RESTORES, caches => caches.restores, reconcileRestore),
  key: scoped((key, context) => reconcileIdentity(KEY, key, context)),
  role: scoped((key, context) => reconcileIdentity(ROLE, key, context)),
  quotas: (_, context) => reconcileQuotas(context),
  owners: (_, { records }) => records.pruneOwners().then(() => PRUNE_MS),
  orphans: (_, context) => queueOrphans(context),
  namespaces: (_, context) => sweepNamespaces(context),
  scaling: (_, context) => reconcileScaling(context),
  pool: reconcilePool,
  schedule: reconcileSchedule,
  retention: reconcileRetention,
  adoption: adopt,
  zone: labelZone,
} satisfies Record<string, Reconciler>

type Counts = { reconciled: number; failed: number }

type Concern = keyof typeof RECONCILERS

export class Work {
  readonly #deps: WorkDeps
  readonly #defaults: DefaultPool
  readonly caches: Caches
  readonly #context: Context
  readonly #queue: Queue
  /** Access and quotas have their own workers, so that a revocation never waits behind Tables. */
  readonly #accessQueue: Queue
  readonly #observer: Observer
  #isLoaded = false
  #starting: Promise<void> | undefined
  readonly #counts: Counts

  constructor(deps: WorkDeps, options: WorkOptions, counts: Counts) {
    const { storage, defaults, tenancy, clients, scaling, workers = 8, resyncMs } = options
    const { client, clock, logger } = deps
    this.#deps = deps
    this.#counts = counts
    this.#defaults = defaults
    this.caches = cachesOf({ client, clock, logger }, { namespaces: tenancy.namespaces, resyncMs }, storage)
    this.#observer = new Observer(deps.api, clock, logger, ({ tables, pools, zones }) => {
      for (const name of tables) this.#queueTable(name)
      for (const id of pools) for (const key of this.#workloadsOf(id)) this.#add('pool', key)
      for (const id of zones) for (const key of this.#workloadsOf(id)) this.#queueTablesOf(key)
    })
    this.#context = {
      ...{ ...deps, storage, defaults, tenancy, clients, caches: this.caches },
      state: () => this.#observer.state(),
      isSilent: () => this.#observer.isSilent(),
      targets: new ScalableTargets(deps.metadata, clients.region),
      scaling: clusterScalingOf(scaling),
      cluster: {},
      plans: new Map(),
      pauses: new Map(),
      adopted: new Map(),
      deletedBackups: new Map(),
      queueQuotas: () => this.#add('quotas', ''),
      queueIdentity: (kind, key) => this.#add(kind, key),
      queuePool: key => this.#add('pool', key),
      queueTables: key => this.#queueTablesOf(key),
    }
    const work = (item: string) => {
      const [concern, key] = split(item)
      this.#counts.reconciled += 1
      return RECONCILERS[concern](key, this.#context)
    }
    this.#queue = new Queue(clock, { workers }, work, this.#failed.bind(this))
    this.#accessQueue = new Queue(clock, { workers }, work, this.#failed.bind(this))
  }

  /** Resolves when the caches are filled and all existing objects are queued. */
  start(): Promise<void> {
    this.#starting = this.#start()
    return this.#starting
  }

  async #start(): Promise<void> {
    const { records, mappings } = this.#deps
    const { tables, backups, schedules, triggers, keys, roles, quotas, rehearsals, restores } = this.caches
    const { statefulSets, pods, volumes, others } = this.caches
    this.caches.zonePods?.listen(key => this.#add('zone', key))
    // Reconciling with incomplete caches could mistake pods for unused.
    await Promise.all(allCaches(this.caches).map(cache => cache.start()))
    await records.start(name => this.#isLoaded && this.#queueTable(name))
    await mappings.start(ids => this.#queueTriggers(({ status }) => ids.includes(status?.uuid ?? '')))
    await migrateClaimPools(this.#context)
    await loadPlans(this.#context)
    await this.#context.targets.start({
      changed: name => this.#isLoaded && this.#queueTable(name),
      acted: (name, target, activity) => reportActivity(name, target, activity, this.#context),
    })
    this.#isLoaded = true
    follow(keys, key => this.#add('key', key))
    follow(roles, key => this.#add('role', key))
    follow(tables, key => this.#tableChanged(key))
    follow(backups, key => this.#backupChanged(key))
    follow(schedules, key => this.#scheduleChanged(key))
    follow(triggers, key => this.#add('trigger', key))
    follow(rehearsals, key => this.#add('rehearsal', key))
    follow(restores, key => this.#add('restore', key))
    quotas.listen(() => this.#add('quotas', ''))
    statefulSets.listen(key => this.#workloadChanged(key))
    for (const cache of others.values()) cache.listen(key => this.#add('pool', key))
    pods.listen(key => this.#partChanged(pods.get(key), key))
    volumes.listen(key => this.#partChanged(volumes.get(key), key))
    for (const name of records.names()) this.#add('adoption', name)
    const workload = sharedWorkload(DEFAULT_POOL)
    this.#add('pool', poolKey({ namespace: this.#defaults.namespace, workload }))
    this.#add('quotas', '')
    this.#add('owners', '')
    this.#add('scaling', '')
    this.#add('orphans', '')
    this.#add('namespaces', '')
    this.#observer.start()
    for (const key of await recordedSchedules(this.#context)) this.#add('retention', key)
  }

  async stop(): Promise<void> {
    await Promise.all([this.#queue.stop(), this.#accessQueue.stop()])
    await Promise.all(allCaches(this.caches).map(cache => cache.stop()))
    // An unfinished start would leave its watches open. The caller of `start` reports its error.
    await this.#starting?.catch(() => {})
    this.#observer.stop()
    this.#context.targets.stop()
    this.#deps.records.stop()
    this.#deps.mappings.stop()
  }

  /** The accounts that are assigned so far, by namespace. */
  get accounts(): ReadonlyMap<string, string> {
    return this.#deps.records.accounts
  }

  /** The number of queued and running reconciliations. */
  get waiting(): number {
    return this.#queue.length + this.#accessQueue.length
  }

  #add(concern: Concern, key: string): void {
    const queue = ['key', 'role', 'orphans', 'namespaces', 'quotas'].includes(concern) ? this.#accessQueue : this.#queue
    queue.add(`${concern} ${key}`)
  }

  #backupChanged(key: string): void {
    this.#add('backup', key)
    const backup = this.caches.backups.get(key)
    const schedule = backup && scheduleOf(backup)
    if (schedule) this.#scheduleChanged(schedule)
  }

  #scheduleChanged(key: string): void {
    this.#add('schedule', key)
    this.#add('retention', key)
  }

  #tableChanged(key: string): void {
    this.#add('table', key)
    const table = this.caches.tables.get(key)
    if (!table) {
      // A table may now need adoption, or a retained table may need cleanup.
      const { records } = this.#deps
      for (const name of records.names())
        if (!records.claim(name) || records.isRetained(name)) this.#add('adoption', name)
      return
    }
    this.#add('pool', this.#poolKeyOf(table))
  }

  /** Queues everything that depends on the table with this qualified name. */
  #queueTable(name: string): void {
    const own = tablesNamed(name, this.#context)
    for (const table of own) this.#add('table', keyOf(table))
    if (own.length === 0) this.#add('adoption', name)
    this.#queueTriggers(trigger => this.#deps.records.qualify(trigger, trigger.spec.tableName) === name)
  }

  #queueTriggers(isMeant: (trigger: StreamTrigger) => boolean): void {
    for (const trigger of this.caches.triggers.list()) if (isMeant(trigger)) this.#add('trigger', keyOf(trigger))
  }

  /** Tables report the ready pods of their StatefulSet, so they are queued too. */
  #workloadChanged(key: string): void {
    this.#add('pool', key)
    this.#queueTablesOf(key)
  }

  #queueTablesOf(pool: string): void {
    for (const table of this.#tablesOf(pool)) this.#add('table', keyOf(table))
  }

  #partChanged(part: KubeObject | undefined, key: string): void {
    const namespace = key.slice(0, key.indexOf('/'))
    const workload = part?.metadata.labels?.[WORKLOAD_LABEL] ?? /\/(?:data-)?(.+)-\d+$/.exec(key)?.[1]
    if (workload !== undefined) this.#add('pool', poolKey({ namespace, workload }))
  }

  /** Returns the keys of the StatefulSets with this pool ID. */
  #workloadsOf(id: string): string[] {
    return this.caches.statefulSets.list().flatMap(set => {
      const { namespace = '', name } = set.metadata
      return poolIdOf(namespace, name, this.#defaults.namespace) === id ? [keyOf(set)] : []
    })
  }

  #tablesOf(pool: string): Table[] {
    const [namespace] = partsOf(pool)
    const candidates = this.caches.tables.list(namespace === this.#defaults.namespace ? undefined : namespace)
    return candidates.filter(table => this.#poolKeyOf(table) === pool)
  }

  #poolKeyOf(table: Table): string {
    return poolKey(locationOf(resolved(table, this.#context), this.#defaults.namespace))
  }

  #failed(item: string, error: Error, delayMs: number): void {
    this.#counts.failed += 1
    const { logger } = this.#deps
    // Conflicts are normal; the retry sees the newer object.
    if (isConflict(error)) logger.debug({ item, err: error }, 'update conflict; retrying')
    else logger.warn({ item, delayMs, err: error }, 'reconciliation failed; retrying')
  }
}

function split(item: string): [Concern, string] {
  const space = item.indexOf(' ')
  return [item.slice(0, space) as Concern, item.slice(space + 1)]
}

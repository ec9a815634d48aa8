/**
 * Lets the elected operator work only while etcd holds the installation that it remembers, and stand still otherwise.
 * The operator learns the ID from etcd and never creates one. Work starts with new caches after every change, because
 * a restored etcd can be older than the caches. It also stands still if an upgrade has locked its version out.
 */
import { Periodic } from '../server/base/async/periodic.ts'
import {
  addFence,
  fenceKey,
  isLockedOut,
  readStoredInstallation,
} from '../server/cluster/state/installation/installation.ts'
import { PROTOCOL } from '../server/cluster/state/protocol.ts'
import { operatorReader } from '../server/cluster/state/secrets/readers.ts'
import { SecretMetadata, type SecretMetadataDeps } from '../server/cluster/state/secrets/secret-metadata.ts'
import type { Metadata } from '../server/ports/metadata/metadata.ts'
import type { Api } from './dataplane/api.ts'
import { Mappings } from './dataplane/mappings.ts'
import { Records } from './dataplane/records.ts'
import type { CustomResource } from './kube/objects.ts'
import { Memory } from './memory.ts'
import { resourceCaches } from './reconcilers/caches.ts'
import { volumesOf } from './reconcilers/pool/parts.ts'
import { DEFAULT_POOL, sharedWorkload } from './specs/names.ts'
import { Standstill } from './standstill.ts'
import { Work, type WorkDeps, type WorkOptions } from './work.ts'

export type SupervisorDeps = Pick<WorkDeps, 'client' | 'metadata' | 'record' | 'clock' | 'clockCheck' | 'logger'> & {
  encryption?: SecretMetadataDeps['encryption']
  /** Returns a client that keeps its key in this metadata. */
  apiOf(metadata: Metadata): Api
}

/** The present activity. `fence` is the key of the installation and generation that it was started for. */
type Shift = {
  fence: string | undefined
  duty: Work | Standstill
  state: 'starting' | 'running' | 'over'
  view?: Metadata
  secrets: SecretMetadata
}

const CHECK_MS = 2000

export class Supervisor {
  readonly counts = { reconciled: 0, failed: 0 }
  readonly #deps: SupervisorDeps
  readonly #options: WorkOptions
  readonly #memory: Memory
  readonly #checks: Periodic
  #checking: Promise<void> | undefined
  #shift: Shift | undefined
  #isLost = false

  constructor(deps: SupervisorDeps, options: WorkOptions) {
    this.#deps = deps
    this.#options = options
    this.#memory = new Memory(deps, options.defaults.namespace)
    const check = () => {
      this.#checking = this.#check().catch(err => deps.logger.warn({ err }, 'cannot check the installation; retrying'))
      return this.#checking
    }
    this.#checks = new Periodic(deps.clock, CHECK_MS, check)
  }

  start(): void {
    this.#checks.start()
    this.#checks.runAfter(0)
  }

  async stop(): Promise<void> {
    this.#checks.stop()
    await this.#checking
    await this.#endShift()
  }

  /** Whether etcd is known to be empty or foreign. */
  isLost(): boolean {
    return this.#isLost
  }

  /** The number of queued and running reconciliations. */
  get waiting(): number {
    return this.#shift?.duty instanceof Work ? this.#shift.duty.waiting : 0
  }

  /** Returns all custom resources. */
  resources(): CustomResource[] {
    return this.#shift ? resourceCaches(this.#shift.duty.caches).flatMap(cache => cache.list()) : []
  }

  async #check(): Promise<void> {
    const { metadata, logger } = this.#deps
    const memory = this.#memory
    await memory.recall()
    const stored = await readStoredInstallation(metadata)
    const { id: found, generation, isSuspended = false } = stored?.record ?? {}
    // A new installation has no ID until its first server starts, so the operator works without one until then.
    memory.id ??= found
    const isOutdated = isLockedOut(stored?.record, PROTOCOL)
    const isLost = found !== memory.id || isSuspended || isOutdated
    if (stored && !isLost && !(await addFence(metadata, stored, PROTOCOL))) return
    const fence = memory.id === undefined ? undefined : fenceKey({ id: memory.id, generation })
    const hasChanged = isLost !== this.#isLost
    this.#isLost = isLost
    const cause = isOutdated ? 'this operator is older than the cluster, and must be upgraded' : 'the metadata is lost'
    if (hasChanged && isLost) logger.error({ expected: memory.id, found }, `${cause}; changing nothing`)
    else if (hasChanged) logger.info({ installation: found }, 'the metadata is back; resuming')
    if (hasChanged || this.#shift?.fence !== fence || this.#shift?.state === 'over') await this.#endShift()
    if (!this.#checks.isStarted) return
    this.#shift ??= this.#beginShift(fence)
    const { duty, state } = this.#shift
    if (!(duty instanceof Work) || state !== 'running') return
    const pool = { namespace: this.#options.defaults.namespace, workload: sharedWorkload(DEFAULT_POOL) }
    const volumes = volumesOf(pool, duty).filter(({ metadata }) => !metadata.deletionTimestamp)
    await memory.store(duty.accounts, volumes)
  }

  #beginShift(fence: string | undefined): Shift {
    const { metadata, logger } = this.#deps
    // The fence protects the time between the loss of the metadata and the next check.
    const view = fence === undefined ? undefined : metadata.fenced?.({ key: fence, isClosed: () => this.#isLost })
    const secrets = new SecretMetadata({ ...this.#deps, metadata: view ?? metadata })
    const duty = this.#isLost ? new Standstill(this.#deps, this.#options) : this.#workOn(secrets)
    const shift: Shift = { fence, duty, view, secrets, state: 'starting' }
    this.#start(shift).then(
      () => {
        shift.state = 'running'
      },
      err => {
        shift.state = 'over'
        logger.error({ err }, 'the operator failed to start; retrying')
      },
    )
    return shift
  }

  /** No work begins without the key of the secrets, because the triggers would seem to be gone. */
  async #start(shift: Shift): Promise<void> {
    const { duty, secrets } = shift
    if (duty instanceof Work) {
      await secrets.load()
      if (this.#shift === shift) await secrets.start(operatorReader)
      if (this.#shift !== shift) return secrets.stop()
    }
    await duty.start()
  }

  #workOn(metadata: Metadata): Work {
    const { apiOf, encryption: _, ...deps } = this.#deps
    const { clients } = this.#options
    const seen = { records: new Records(metadata, clients), mappings: new Mappings(metadata, clients, deps.clock) }
    const own = { metadata, api: apiOf(metadata), rememberedAccounts: this.#memory.accounts }
    return new Work({ ...deps, ...seen, ...own }, this.#options, this.counts)
  }

  async #endShift(): Promise<void> {
    const shift = this.#shift
    this.#shift = undefined
    await shift?.duty.stop()
    shift?.secrets.stop()
    await shift?.view?.close()
  }
}

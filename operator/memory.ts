/**
 * What the operator remembers outside etcd: the ID of the installation and the account of each namespace. A ConfigMap in
 * its own namespace holds them, so tenants cannot write them. The chart passes the ID on to the API servers.
 */
import type { Clock } from '../server/base/clock.ts'
import type { Logger } from '../server/base/logger.ts'
import type { KubeClient } from './kube/client.ts'
import { isRefused } from './kube/errors.ts'
import { CONFIG_MAPS, referenceTo, VOLUME_CLAIMS } from './kube/kinds.ts'
import type { ConfigMap, KubeObject } from './kube/objects.ts'
import { MANAGED } from './specs/storage.ts'

export const MEMORY = 'tavola-installation'

const ACCOUNT = 'account.'
/** The ConfigMap is not watched, so it is read again and repaired at this interval. */
const REFRESH_MS = 60_000

type MemoryDeps = { client: KubeClient; clock: Clock; logger: Logger }

export class Memory {
  id: string | undefined
  /** The accounts by namespace. */
  readonly accounts = new Map<string, string>()
  readonly #deps: MemoryDeps
  readonly #namespace: string
  #stored: ConfigMap | undefined
  #readAt = Number.NEGATIVE_INFINITY
  #isRefused = false

  constructor(deps: MemoryDeps, namespace: string) {
    this.#deps = deps
    this.#namespace = namespace
  }

  /** Reads the ConfigMap if that is due. A deleted ConfigMap makes no running operator forget. Errors: KubeError. */
  async recall(): Promise<void> {
    const { client, clock } = this.#deps
    if (clock.monotonic() - this.#readAt < REFRESH_MS) return
    this.#isRefused = false
    this.#stored = await client.get(CONFIG_MAPS, this.#namespace, MEMORY)
    this.#readAt = clock.monotonic()
    const { id = this.id, ...others } = this.#stored?.data ?? {}
    this.id = id
    for (const [key, account] of Object.entries(others))
      if (key.startsWith(ACCOUNT)) this.accounts.set(key.slice(ACCOUNT.length), account)
  }

  /**
   * Adds `accounts` and writes the ConfigMap if it differs. `volumes` become its owners, so that it outlives an uninstall
   * as the data does, and Kubernetes deletes it with the last of them. Errors: KubeError.
   */
  async store(accounts: ReadonlyMap<string, string>, volumes: KubeObject[]): Promise<void> {
    for (const [namespace, account] of accounts) this.accounts.set(namespace, account)
    if (this.id === undefined || this.#isRefused) return
    const entries = [...this.accounts].map(([namespace, account]) => [ACCOUNT + namespace, account]).sort()
    const ownerReferences = volumes
      .map(volume => ({ ...referenceTo(VOLUME_CLAIMS, volume), controller: false }))
      .sort((a, b) => (a.name < b.name ? -1 : 1))
    const labels = { 'app.kubernetes.io/name': 'tavola', ...MANAGED }
    const manifest = {
      apiVersion: CONFIG_MAPS.apiVersion,
      kind: CONFIG_MAPS.kind,
      metadata: { namespace: this.#namespace, name: MEMORY, labels, ...(volumes.length > 0 && { ownerReferences }) },
      data: { id: this.id, ...Object.fromEntries(entries) },
    }
    const written = this.#deps.client.apply(CONFIG_MAPS, manifest, this.#stored)
    this.#stored = (await written.catch(error => this.#tolerate(error))) ?? this.#stored
  }

  /** A ResourceQuota can refuse the ConfigMap. The write is repeated after the next read. */
  #tolerate(error: unknown): undefined {
    if (!isRefused(error)) throw error
    this.#isRefused = true
    this.#deps.logger.warn({ err: error }, `cannot write the ConfigMap ${MEMORY}; a restart forgets the installation`)
  }
}

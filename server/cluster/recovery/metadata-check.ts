/**
 * Keeps a starting API server from believing a restored snapshot of etcd, with its deleted tables and revoked keys.
 *
 * The server remembers nothing, so it asks the storage nodes: it changes a key that they copy. A node rewrites its mark
 * after every such change, unless etcd is older than its copy (INV-D2). A later mark therefore confirms this etcd.
 */

import { withTimeout } from '../../base/async/timeout.ts'
import type { Clock } from '../../base/clock.ts'
import type { Logger } from '../../base/logger.ts'
import { internalServerError } from '../../data/model/errors.ts'
import { COPY_MARKS, COPY_REQUEST, NODES, PARTITIONS, REMOVED_MARKS } from '../../ports/metadata/keys.ts'
import { type Metadata, type MetadataEntry, MetadataFull } from '../../ports/metadata/metadata.ts'
import { supports } from '../state/protocol.ts'
import type { NodeRecord } from '../state/records.ts'

type Deps = { metadata: Metadata; clock: Clock; logger: Logger }

/** A running node answers within a second. After this time, the server starts anyway in order to name the cause. */
const WAIT_MS = 3000

const UNCONFIRMED = 'No storage node has confirmed yet that etcd is current, so this new server refuses requests'

export class MetadataCheck {
  readonly #deps: Deps
  readonly #passed = Promise.withResolvers<void>()
  readonly #unwatch: (() => void)[] = []
  #hasPassed = false

  constructor(deps: Deps) {
    this.#deps = deps
  }

  get passed(): Promise<void> {
    return this.#passed.promise
  }

  get hasPassed(): boolean {
    return this.#hasPassed
  }

  /** Errors: MetadataUnavailable. */
  async start(): Promise<void> {
    const { clock, logger } = this.#deps
    const request = await this.#request()
    if (!request) return this.#pass()
    await this.#passOn(COPY_MARKS, ({ key, version }) => key !== REMOVED_MARKS && version > request.version)
    // After a rollback, there are marks that no node rewrites.
    await this.#passOn(NODES, ({ value }) => !supports(JSON.parse(value) as NodeRecord, 'metadata copies'))
    await withTimeout(clock, WAIT_MS, this.passed).catch(() =>
      logger.warn({}, `${UNCONFIRMED}; start the storage nodes`),
    )
    if (this.#hasPassed) this.stop()
  }

  stop(): void {
    for (const unwatch of this.#unwatch.splice(0)) unwatch()
  }

  /** Errors: InternalServerError, until the check has passed. */
  require(): void {
    if (!this.#hasPassed)
      throw internalServerError(`${UNCONFIRMED}. Retry the request; \`tavola status\` has the details.`)
  }

  /** Returns undefined if no node could answer. */
  async #request(): Promise<MetadataEntry | undefined> {
    const { metadata } = this.#deps
    for (const prefix of [COPY_MARKS, PARTITIONS]) if ((await metadata.list(prefix)).length === 0) return undefined
    try {
      await metadata.commit({ guards: [], puts: [{ key: COPY_REQUEST, value: '{}' }] })
    } catch (error) {
      // A full etcd takes no marks either, and a server is needed to free its space.
      if (error instanceof MetadataFull) return undefined
      throw error
    }
    return metadata.get(COPY_REQUEST)
  }

  async #passOn(prefix: string, confirms: (entry: MetadataEntry) => boolean): Promise<void> {
    const unwatch = await this.#deps.metadata.watch(prefix, changes => {
      if (changes.some(({ entry }) => entry && confirms(entry))) this.#pass()
    })
    this.#unwatch.push(unwatch)
  }

  #pass(): void {
    this.#hasPassed = true
    this.#passed.resolve()
    this.stop()
  }
}

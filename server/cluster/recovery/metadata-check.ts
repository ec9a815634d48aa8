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
import { COPY_MARKS, COPY_REQUEST, PARTITIONS, REMOVED_MARKS } from '../../ports/metadata/keys.ts'
import { type Metadata, type MetadataEntry, MetadataFull } from '../../ports/metadata/metadata.ts'

type Deps = { metadata: Metadata; clock: Clock; logger: Logger }

/** A running node answers within a second. After this time, the server starts anyway in order to name the cause. */
const WAIT_MS = 3000

const UNCONFIRMED = 'No storage node has confirmed yet that etcd is current, so this new server refuses requests'

export class MetadataCheck {
  readonly #deps: Deps
  readonly #passed = Promise.withResolvers<void>()
  #unwatch: (() => void) | undefined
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
    const { metadata, clock, logger } = this.#deps
    const request = await this.#request()
    if (!request) return this.#pass()
    this.#unwatch = await metadata.watch(COPY_MARKS, changes => {
      if (changes.some(({ key, entry }) => entry && key !== REMOVED_MARKS && entry.version > request.version))
        this.#pass()
    })
    await withTimeout(clock, WAIT_MS, this.passed).catch(() =>
      logger.warn({}, `${UNCONFIRMED}; start the storage nodes`),
    )
    if (this.#hasPassed) this.stop()
  }

  stop(): void {
    this.#unwatch?.()
    this.#unwatch = undefined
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

  #pass(): void {
    this.#hasPassed = true
    this.#passed.resolve()
    this.stop()
  }
}

/**
 * A log's claim is a key in the metadata. Only its holder may begin a bypass, and it names that bypass, so that the next
 * leader finds the entries there. Every method may throw the errors of the metadata and of NATS.
 */
import { LOG_CLAIMS } from '../../../metadata/keys.ts'
import type { Metadata } from '../../../metadata/metadata.ts'
import type { Position } from '../../log.ts'
import type { Transport } from '../appender.ts'
import type { Directory, Home } from '../places/directory.ts'
import type { Streams } from '../streams.ts'
import { Spare } from './spare.ts'

export type BypassOptions = {
  metadata: Pick<Metadata, 'get' | 'commit'>
  /** The zone of this process. */
  zone: string
  uuid(): string
}

type Bypass = { spare: Home; attempt: string }
type ClaimRecord = { token: string; bypass?: Bypass }

export class Claims {
  readonly options: BypassOptions
  readonly #streams: Streams
  readonly #directory: Directory

  constructor(streams: Streams, directory: Directory, options: BypassOptions) {
    this.#streams = streams
    this.#directory = directory
    this.options = options
  }

  spare(log: string, home: Home): Spare {
    return new Spare(this.#streams, this.#directory.spareAddress(home, log))
  }

  /**
   * Ends the previous holder's bypass, copies its entries to the log, and returns the token of a new claim. `position` is
   * that of the caller's next append. If the bypass begins later, the caller is outdated, and gets no claim.
   */
  async take(log: string, position: Position, send: Transport['send']): Promise<string | undefined> {
    const { record, version } = await this.#read(log)
    const spare = record?.bypass && this.spare(log, record.bypass.spare)
    const seal = await spare?.seal()
    let isFirst = true
    for await (const entry of spare?.entries(record!.bypass!.attempt, seal!) ?? []) {
      if (isFirst && entry.position > position) return undefined
      isFirst = false
      const outcome = await send(entry.position, entry.bytes)
      if (outcome.kind === 'unknown') throw new Error(outcome.reason)
    }
    // Each commit has its own token, so one that arrives late cannot revive a claim.
    const token = this.options.uuid()
    await this.#write(log, version, { token })
    void spare?.purge(seal!).catch(() => {})
    return token
  }

  /** Names a bypass, or none. Returns false if the claim is lost. */
  async setBypass(log: string, token: string, bypass: Bypass | undefined): Promise<boolean> {
    const { record, version } = await this.#read(log)
    if (record?.token !== token) return false
    await this.#write(log, version, { token, bypass })
    return true
  }

  async remove(log: string): Promise<void> {
    const key = LOG_CLAIMS + log
    if (await this.options.metadata.get(key)) await this.options.metadata.commit({ guards: [], deletes: [key] })
  }

  async #read(log: string): Promise<{ record: ClaimRecord | undefined; version: number }> {
    const entry = await this.options.metadata.get(LOG_CLAIMS + log)
    return { record: entry && JSON.parse(entry.value), version: entry?.version ?? 0 }
  }

  async #write(log: string, version: number, record: ClaimRecord): Promise<void> {
    const key = LOG_CLAIMS + log
    const commit = { guards: [{ key, version }], puts: [{ key, value: JSON.stringify(record) }] }
    if (!(await this.options.metadata.commit(commit))) throw new Error('the claim of the log has just changed')
  }
}

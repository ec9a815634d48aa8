/** The controller task that judges the symptoms, and records the verdict. It is idle while there are no symptoms. */

import { Periodic } from '../../../base/async/periodic.ts'
import type { Clock } from '../../../base/clock.ts'
import type { Logger } from '../../../base/logger.ts'
import { IMPAIRMENTS, NODES, SYMPTOMS } from '../../../ports/metadata/keys.ts'
import type { Metadata } from '../../../ports/metadata/metadata.ts'
import { WatchedMap } from '../../../ports/metadata/watched-map.ts'
import type { Impairment } from '../../state/health/impairments.ts'
import type { SymptomsRecord } from '../../state/health/symptoms.ts'
import { DEFAULT_POOL, parseNode } from '../../state/records.ts'
import { describe } from './problems.ts'
import { judge, resumed, type Verdict } from './verdict.ts'

const ROUND_MS = 500

type Deps = { metadata: Metadata; clock: Clock; logger: Logger }

export class ImpairmentMonitor {
  readonly #deps: Deps
  readonly #records = new WatchedMap<SymptomsRecord>(SYMPTOMS)
  readonly #pools = new WatchedMap(NODES, ({ value }) => parseNode(value).pool ?? DEFAULT_POOL)
  readonly #rounds: Periodic
  /** The verdict is undefined until this controller has read the verdict of the previous controller. */
  #verdict: Verdict | undefined
  /** The confirmed content of the record. */
  #recorded: string | undefined
  #term: object | undefined

  constructor(deps: Deps) {
    this.#deps = deps
    const onError = (err: Error) => deps.logger.warn({ err }, 'cannot record which nodes are impaired; retrying')
    this.#rounds = new Periodic(deps.clock, ROUND_MS, () => this.#round(), onError)
  }

  async start(): Promise<void> {
    const term = (this.#term = {})
    this.#verdict = this.#recorded = undefined
    await this.#pools.start(this.#deps.metadata)
    if (this.#term === term) await this.#records.start(this.#deps.metadata, () => this.#rounds.start())
    if (this.#term === term) this.#rounds.start()
  }

  stop(): void {
    this.#term = undefined
    for (const task of [this.#pools, this.#records, this.#rounds]) task.stop()
  }

  async #round(): Promise<void> {
    const { metadata, clock } = this.#deps
    const term = this.#term
    const before = this.#verdict ?? resumed(parse(await metadata.get(IMPAIRMENTS)))
    if (this.#term !== term) return
    const verdict = judge(before, { pools: this.#pools, records: [...this.#records.values()], now: clock.monotonic() })
    this.#verdict = verdict
    this.#log(before.impairments, verdict.impairments)
    await this.#record(verdict.impairments, term)
    const hasCases = Object.values(verdict.cases).some(({ size }) => size > 0)
    const hasSymptoms = this.#records.values().some(({ symptoms }) => symptoms.length > 0)
    const isRecorded = this.#recorded === JSON.stringify(verdict.impairments)
    if (this.#term === term && isRecorded && !hasCases && !hasSymptoms && verdict.impairments.length === 0)
      this.#rounds.stop()
  }

  /** The guard refuses the delayed commit of an earlier controller. */
  async #record(impairments: Impairment[], term: object | undefined): Promise<void> {
    const { metadata } = this.#deps
    const [key, value] = [IMPAIRMENTS, JSON.stringify(impairments)]
    if (value === this.#recorded) return
    const isFirst = this.#recorded === undefined
    this.#recorded = ''
    const entry = await metadata.get(key)
    if (this.#term !== term) return
    // A cluster that has never had an impairment needs no record.
    const isNeedless = isFirst && !entry && impairments.length === 0
    if (
      isNeedless ||
      (await metadata.commit({ guards: [{ key, version: entry?.version ?? 0 }], puts: [{ key, value }] }))
    )
      this.#recorded = value
  }

  #log(before: Impairment[], after: Impairment[]): void {
    const { logger } = this.#deps
    const known = new Set(before.map(each => JSON.stringify(each)))
    for (const impairment of after.filter(each => !known.has(JSON.stringify(each)))) {
      const { reason, level, what, doing } = describe(impairment)
      logger[level === 'note' ? 'info' : 'warn']({ reason }, `${what}; ${doing}`)
    }
  }
}

function parse(entry: { value: string } | undefined): Impairment[] {
  return entry ? (JSON.parse(entry.value) as Impairment[]) : []
}

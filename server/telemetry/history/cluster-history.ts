/**
 * Adds up the histories of all API servers. They do not connect to each other, so the one that was asked puts a
 * question into the metadata, and the others answer there. Nothing is written unless somebody looks at the figures.
 */

import type { Logger } from '../../base/logger.ts'
import type { ReporterDeps } from '../../cluster/state/reports/rate-reporter.ts'
import { LeasedReport } from '../../cluster/state/reports/reporter.ts'
import { HISTORY_ANSWERS, HISTORY_QUESTIONS, RUNNERS } from '../../ports/metadata/keys.ts'
import type { MetadataChange } from '../../ports/metadata/metadata.ts'
import { WatchedMap } from '../../ports/metadata/watched-map.ts'
import type { Figures } from '../activity-rates.ts'
import type { CallerAnswer, CallerScope } from '../callers/caller-history.ts'
import { sumOfSummaries } from '../callers/rows.ts'
import { figuresOf, sumOfCounts } from './counts.ts'
import { type Answer, type Question, questionAt, RANGES, type Range, type RequestHistory } from './request-history.ts'
import { newKeyPair, type Sealed, seal, unseal } from './sealed-answers.ts'

const ANSWER_MS = 2000
/** A server writes at most this much to the metadata. Beyond it, the server neither asks nor answers. */
const BYTES_PER_MS = 2
const BURST_BYTES = 256 * 1024
/** This stands for the key and its deletion. */
const BYTES_PER_WRITE = 256

type Deps = ReporterDeps & { logger: Logger }

/** Times are in epoch seconds. The last point of an hour is shorter than the others. */
export type TableHistory = {
  /** The API servers that run now, and those of them whose counts are included. */
  servers: number
  answered: number
  /** Some server has no counts from before this time. */
  completeSince: number
  points: { time: number; seconds: number; figures: Figures }[]
}

/** `table` is an ID. With `after`, in epoch milliseconds, earlier points are left out. */
export type HistoryReader = (table: string, range: Range, after?: number) => Promise<TableHistory>

export type CallerReport = CallerAnswer & Pick<TableHistory, 'servers' | 'answered'>
export type CallerReader = (scope: CallerScope) => Promise<CallerReport>

/** The answer has expressions, so it is sealed. */
type CallerQuestion = { callers: CallerScope; publicKey: string }

/** Runs in the main process of each API server. */
export class ClusterHistory {
  readonly #deps: Deps
  readonly #own: RequestHistory
  /** Every API server registers as a trigger runner, under its lease. */
  readonly #servers = new WatchedMap(RUNNERS, () => true)
  /** This server's answers, by question. */
  readonly #answers = new Map<string, LeasedReport>()
  #questions = 0
  #allowance = { bytes: BURST_BYTES, at: 0 }
  #unwatch = () => {}

  constructor(deps: Deps, own: RequestHistory) {
    this.#deps = deps
    this.#own = own
  }

  async start(): Promise<void> {
    await this.#servers.start(this.#deps.metadata)
    this.#unwatch = await this.#deps.metadata.watch(HISTORY_QUESTIONS, changes => {
      for (const change of changes) this.#react(change).catch(this.#logFailure)
    })
  }

  stop(): void {
    this.#servers.stop()
    this.#unwatch()
  }

  readonly read: HistoryReader = async (table, range, after) => {
    const question = questionAt(this.#deps.clock.now(), table, range, after)
    const others = this.#countOthers()
    const answers = [this.#own.answer(question), ...(await this.#ask<Answer>(question, others))]
    return { servers: Math.max(others + 1, answers.length), ...historyOf(question, answers) }
  }

  readonly readCallers: CallerReader = async scope => {
    const keys = newKeyPair()
    const others = this.#countOthers()
    const received = await this.#ask<Sealed>({ callers: scope, publicKey: keys.publicKey }, others)
    const answers = [this.#own.callers.answer(scope), ...received.map(answer => unseal<CallerAnswer>(answer, keys))]
    return {
      servers: Math.max(others + 1, answers.length),
      answered: answers.length,
      since: Math.min(...answers.map(({ since }) => since)),
      isPartial: answers.some(({ isPartial }) => isPartial),
      ...sumOfSummaries(answers),
    }
  }

  #countOthers(): number {
    return [...this.#servers.keys()].filter(id => id !== this.#deps.leaseKeeper.lease?.id).length
  }

  /** Returns the answers that arrive in time, also if the metadata is unavailable. */
  async #ask<T>(question: Question | CallerQuestion, expected: number): Promise<T[]> {
    const { metadata, clock, leaseKeeper } = this.#deps
    const { lease } = leaseKeeper
    if (!lease || expected === 0) return []
    const id = `${lease.id}/${++this.#questions}`
    const value = JSON.stringify(question)
    if (!this.#mayWrite(value)) return []
    const asked = new LeasedReport(metadata)
    const answers = new WatchedMap<T>(`${HISTORY_ANSWERS + id}/`)
    const done = Promise.withResolvers<void>()
    const cancelTimer = clock.after(ANSWER_MS, done.resolve)
    const asking = answers
      .start(metadata, () => answers.size >= expected && done.resolve())
      .then(() => asked.write(HISTORY_QUESTIONS + id, value, lease))
      .catch(this.#logFailure)
    await done.promise
    cancelTimer()
    answers.stop()
    asking.then(() => asked.remove()).catch(this.#logFailure)
    return [...answers.values()]
  }

  /** Answers a question of another server, and deletes the answer when the question is deleted. */
  async #react({ key, entry }: MetadataChange): Promise<void> {
    const { metadata, leaseKeeper } = this.#deps
    const { lease } = leaseKeeper
    const id = key.slice(HISTORY_QUESTIONS.length)
    const written = this.#answers.get(id)
    if (!entry && this.#answers.delete(id)) await written!.remove()
    if (!entry || written || !lease || id.startsWith(`${lease.id}/`)) return
    const value = JSON.stringify(this.#answerTo(JSON.parse(entry.value)))
    if (!this.#mayWrite(value)) return
    const answer = new LeasedReport(metadata)
    this.#answers.set(id, answer)
    await answer.write(`${HISTORY_ANSWERS + id}/${lease.id}`, value, lease, [{ key, version: entry.version }])
  }

  #answerTo(question: Question | CallerQuestion): Answer | Sealed {
    if ('callers' in question) return seal(this.#own.callers.answer(question.callers), question.publicKey)
    return this.#own.answer(question)
  }

  #mayWrite(value: string): boolean {
    const at = this.#deps.clock.monotonic()
    const available = Math.min(BURST_BYTES, this.#allowance.bytes + (at - this.#allowance.at) * BYTES_PER_MS)
    const bytes = available - value.length - BYTES_PER_WRITE
    if (bytes >= 0) this.#allowance = { bytes, at }
    return bytes >= 0
  }

  readonly #logFailure = (error: unknown): void =>
    this.#deps.logger.debug({ err: error }, 'cannot exchange the request history with other servers')
}

function historyOf({ range, from, until }: Question, answers: Answer[]): Omit<TableHistory, 'servers'> {
  const length = RANGES[range]
  const starts = answers.map(({ since }) => since)
  const counts = Map.groupBy(
    answers.flatMap(({ points }) => points),
    ([time]) => time,
  )
  const points: TableHistory['points'] = []
  for (let time = Math.max(from, Math.min(...starts)); time < until; time += length) {
    const figures = figuresOf(sumOfCounts((counts.get(time) ?? []).map(([, counts]) => counts)))
    points.push({ time: time / 1000, seconds: Math.min(length, until - time) / 1000, figures })
  }
  return { answered: answers.length, completeSince: Math.max(...starts) / 1000, points }
}

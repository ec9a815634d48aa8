/** A lane's tumbling window, which passes a state from one invocation to the next. */
import type { Delivered, WindowPart } from '../event.ts'
import type { OpenWindow } from '../records.ts'
import type { Invoker, StateReply } from './invoker.ts'

const SECOND_MS = 1000
/** A window stays open this much longer, because its last writes may not be visible yet. */
const GRACE_MS = 1000

export type WindowSource = { seconds: number; shard: string; streamArn: string }

export class TumblingWindow {
  readonly #source: WindowSource
  #open: OpenWindow | undefined

  constructor(source: WindowSource, open: OpenWindow | undefined) {
    this.#source = source
    this.#open = open
  }

  get open(): OpenWindow | undefined {
    return this.#open
  }

  /** The start of the window that a change at `time` belongs to. */
  readonly startOf = (time: number): number => {
    const length = this.#source.seconds * SECOND_MS
    return Math.floor(time / length) * length
  }

  /** The next record's time decides whether the window has ended. Without a record, the clock decides. */
  isOver(next: Delivered | undefined, now: number): boolean {
    if (!this.#open) return false
    const { start } = this.#open
    if (next) return this.startOf(next.time) > start
    return now > start + this.#source.seconds * SECOND_MS + GRACE_MS
  }

  /** Invokes the function, opening a window if necessary. Late records count toward the open window. */
  async invoke(records: Delivered[], invoker: Invoker): Promise<StateReply> {
    const { time, number: first } = records[0]!
    this.#open ??= { start: this.startOf(time), seconds: this.#source.seconds, first, state: '{}' }
    const reply = await invoker.invoke(records, this.#part(this.#open, false, false))
    if (reply.kind === 'answered' && reply.state !== undefined && !reply.isStateTooLarge) this.#open.state = reply.state
    return reply
  }

  /** Makes the final invocation, which has no records. */
  end(invoker: Invoker, isTerminatedEarly: boolean): Promise<StateReply> {
    return invoker.invoke([], this.#part(this.#open!, true, isTerminatedEarly))
  }

  drop(): void {
    this.#open = undefined
  }

  #part(open: OpenWindow, isFinal: boolean, isTerminatedEarly: boolean): WindowPart {
    const { shard, streamArn } = this.#source
    const { start, seconds = this.#source.seconds, first, state } = open
    return { start, end: start + seconds * SECOND_MS, state, shard, first, streamArn, isFinal, isTerminatedEarly }
  }
}

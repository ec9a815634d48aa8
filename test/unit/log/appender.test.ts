/** Appends to a stream with lost requests, lost responses, delays and a competing writer. */
import test from 'ava'
import { type Clock, systemClock } from '../../../server/base/clock.ts'
import { Appender, type AppendOutcome, type Transport } from '../../../server/ports/log/jetstream/appender.ts'
import { LogUnavailable, PositionConflict } from '../../../server/ports/log/log.ts'
import fc from '../../helpers/fast-check.ts'

type Mishap = 'none' | 'request lost' | 'answer lost' | 'rival first' | 'late'

const LOST: AppendOutcome = { kind: 'unknown', reason: 'lost' }
const text = (bytes: Uint8Array) => Buffer.from(bytes).toString()

/** A stream that checks the expected position, and injects one fault per attempt until none are left. */
class Stream implements Transport {
  readonly entries: string[] = []
  readonly #mishaps: Mishap[]
  readonly #late: (() => void)[] = []

  constructor(mishaps: Mishap[]) {
    this.#mishaps = [...mishaps]
  }

  async send(position: number, bytes: Uint8Array): Promise<AppendOutcome> {
    const mishap = this.#mishaps.shift() ?? 'none'
    if (mishap === 'request lost') return LOST
    if (mishap === 'late') {
      this.#late.push(() => this.#store(position, bytes))
      return LOST
    }
    if (mishap === 'rival first') this.entries.push('rival')
    const outcome = this.#store(position, bytes)
    return mishap === 'answer lost' ? LOST : outcome
  }

  async stored(position: number): Promise<Uint8Array | undefined> {
    const entry = this.entries[position - 1]
    return entry === undefined ? undefined : Buffer.from(entry)
  }

  /** Delivers the delayed requests. */
  arrive(): void {
    for (const store of this.#late.splice(0)) store()
  }

  #store(position: number, bytes: Uint8Array): AppendOutcome {
    if (this.entries.length >= position) return { kind: 'taken' }
    if (this.entries.length < position - 1) return { kind: 'unknown', reason: 'too early' }
    this.entries.push(text(bytes))
    return { kind: 'stored' }
  }
}

/** A fast clock whose timers keep the test process alive. */
const clock: Clock = {
  ...systemClock,
  after(_, task) {
    const timer = setTimeout(task, 0)
    return () => clearTimeout(timer)
  },
}

test('acknowledged entries are stored once, in place, and never after a competing entry', async t => {
  const mishap = fc.constantFrom<Mishap>('none', 'request lost', 'answer lost', 'rival first', 'late')
  const property = fc.asyncProperty(
    fc.array(mishap, { maxLength: 12 }),
    fc.integer({ min: 1, max: 8 }),
    async (mishaps, count) => {
      const stream = new Stream(mishaps)
      const appender = new Appender(stream, clock)
      const names = Array.from({ length: count }, (_, i) => `entry ${i + 1}`)
      const ends = await Promise.allSettled(names.map((name, i) => appender.append(i + 1, Buffer.from(name))))
      stream.arrive()
      for (const [i, end] of ends.entries()) {
        if (end.status === 'fulfilled') t.is(stream.entries[i], names[i])
        else if (!(end.reason instanceof PositionConflict)) t.fail(String(end.reason))
      }
      const rival = stream.entries.indexOf('rival')
      const firstFailed = ends.findIndex(({ status }) => status === 'rejected')
      t.is(firstFailed, rival < count ? rival : -1)
      if (rival >= 0) t.false(stream.entries.slice(rival).some(entry => entry !== 'rival'))
      if (firstFailed >= 0) t.true(ends.slice(firstFailed).every(({ status }) => status === 'rejected'))
    },
  )
  await fc.assert(property, { numRuns: 200 })
})

test('a permanent error fails an append and the queued ones immediately', async t => {
  const refused: AppendOutcome = { kind: 'unknown', reason: 'too large', final: true }
  const appender = new Appender({ send: async () => refused, stored: async () => undefined }, clock)
  for (const append of [appender.append(1, Buffer.from('a')), appender.append(2, Buffer.from('b'))])
    await t.throwsAsync(append, { instanceOf: LogUnavailable, message: 'too large' })
  t.false(appender.isBusy)
})

test('a stopped appender does not retry', async t => {
  const appender = new Appender({ send: async () => LOST, stored: async () => undefined }, clock)
  const append = t.throwsAsync(appender.append(1, Buffer.from('a')), { instanceOf: LogUnavailable, message: 'closed' })
  await appender.stop(new LogUnavailable('closed'))
  await append
})

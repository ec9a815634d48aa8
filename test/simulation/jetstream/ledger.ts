/** Everything that any process has learned about one log. A contradiction throws. */
import type { LoggedEntry, Position } from '../../../server/ports/log/log.ts'

export class Ledger {
  readonly name: string
  /** The position that each process has applied. It survives crashes, as a replica's file does. */
  readonly applied: Position[]
  isCreated = false
  end: Position = 0
  readonly #entries = new Map<Position, string>()
  readonly #sizes = new Map<Position, number>()

  constructor(name: string, processes: number) {
    this.name = name
    this.applied = Array(processes).fill(0)
  }

  /** Like a replica's entry, it names its predecessor. */
  entryAfter(position: Position, id: number, size: number): Buffer {
    const previous = this.#entries.get(position)?.split(' ')[0] ?? 'none'
    return Buffer.from(`${id} ${previous} `.padEnd(size, 'x'))
  }

  /** Returns an applied entry, as the tail of a replica's file does. */
  entryAt(position: Position): Buffer {
    return Buffer.from(this.#entries.get(position)!.padEnd(this.#sizes.get(position)!, 'x'))
  }

  /** Records an entry that a process has appended or read. */
  apply(process: number, { position, bytes }: LoggedEntry): void {
    const text = Buffer.from(bytes.subarray(0, 30)).toString()
    const fail = (what: string) => new Error(`${this.name}, position ${position}: ${what}`)
    if (position !== this.applied[process]! + 1) throw fail(`it follows ${this.applied[process]}`)
    if ((this.#entries.get(position) ?? text) !== text) throw fail(`"${text}" or "${this.#entries.get(position)}"`)
    if (text.split(' ')[1] !== (this.#entries.get(position - 1)?.split(' ')[0] ?? 'none'))
      throw fail('the chain breaks')
    this.#entries.set(position, text)
    this.#sizes.set(position, bytes.length)
    this.applied[process] = position
    this.end = Math.max(this.end, position)
  }
}

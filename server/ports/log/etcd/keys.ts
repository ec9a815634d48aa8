/**
 * The keys of a log in etcd:
 *
 * `<prefix>entry/<partition>/<position, 12 hex digits>.<size>[.zstd]` holds an entry. The uncompressed size in the key
 * lets a reader choose a page without reading values.
 *
 * `<prefix>end/<partition>` holds `<position> <token>`. The token is unique per transaction, so an append names the
 * exact transaction that it follows, and can recognize itself after a lost response.
 */
import type { Position } from '../log.ts'

/** The fields of an entry's key. */
type Place = { position: Position; size: number; isPacked: boolean }

export class LogKeys {
  readonly #prefix: string

  constructor(prefix: string) {
    this.#prefix = prefix
  }

  /** The prefix of all end keys. */
  get ends(): string {
    return `${this.#prefix}end/`
  }

  end(partition: string): Buffer {
    return Buffer.from(this.ends + partition)
  }

  partitionOf(endKey: string): string {
    return endKey.slice(this.ends.length)
  }

  entry(partition: string, { position, size, isPacked }: Place): Buffer {
    return Buffer.from(`${this.#entries(partition, position)}.${size}${isPacked ? '.zstd' : ''}`)
  }

  /** Returns the key range from `first` until before `end`, or until the end of the log. */
  range(partition: string, first: Position, end?: Position): { key: Buffer; range_end: Buffer } {
    const last = end === undefined ? `${this.#prefix}entry/${partition}0` : this.#entries(partition, end)
    return { key: Buffer.from(this.#entries(partition, first)), range_end: Buffer.from(last) }
  }

  #entries(partition: string, position: Position): string {
    return `${this.#prefix}entry/${partition}/${position.toString(16).padStart(12, '0')}`
  }
}

export function placeOf(entryKey: Buffer): Place {
  const [hex, size, packing] = entryKey.toString().split('/').at(-1)!.split('.')
  return { position: Number.parseInt(hex!, 16), size: Number(size), isPacked: packing !== undefined }
}

/** Extracts the position from the value of an end key. */
export function positionOf(mark: string): Position {
  return Number.parseInt(mark, 10)
}

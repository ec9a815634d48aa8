/** Compares the items of a load with those that its table already has, so that none is replaced by accident. */
import { FatalError } from '../../../base/fatal-error.ts'
import type { Entry } from '../../../data/item-files/options.ts'
import type { Item } from '../../../data/model/item.ts'
import { itemSize } from '../../../data/model/size.ts'
import { ABSENT, digestOf } from '../digest.ts'
import { hasCode } from '../endpoint.ts'
import { keyOf, keyText } from '../item-key.ts'
import { readItems, type Side } from '../item-reader.ts'
import type { Part } from './source.ts'

/** How the table's item with the key of an entry compares with that entry. It is undefined if there is none. */
export type Stored = 'equal' | 'different' | undefined

/** `part` is an index into the parts. */
export type Placed = { entry: Entry; part: number }

/** The entries wait for their comparison in groups of this size. */
const GROUP_ITEMS = 1000
const GROUP_BYTES = 4 * 1024 * 1024

export class ExistingItems {
  readonly #side: Side
  readonly #parts: Part[]
  #waiting: Placed[] = []
  #bytes = 0

  constructor(side: Side, parts: Part[]) {
    this.#side = side
    this.#parts = parts
  }

  /** The entry must be valid. Returns whether the group is full. */
  add(placed: Placed): boolean {
    this.#bytes += itemSize(placed.entry.item)
    return this.#waiting.push(placed) >= GROUP_ITEMS || this.#bytes >= GROUP_BYTES
  }

  /** Returns the waiting entries in their order. The writes of all earlier groups must be complete. */
  async compare(): Promise<(Placed & { stored: Stored })[]> {
    const group = this.#waiting
    this.#waiting = []
    this.#bytes = 0
    const { KeySchema } = this.#side.table
    const digests = await this.#digestsOf(
      group.filter(placed => !isChange(placed, this.#parts)).map(({ entry }) => keyOf(KeySchema, entry.item)),
    )
    return group.map(placed => {
      const { item, isDelete } = placed.entry
      const id = keyText(KeySchema, item)
      const own = isDelete ? ABSENT : digestOf(item, undefined, 0)
      const present = isChange(placed, this.#parts) ? ABSENT : digests.get(id)
      if (present !== ABSENT) return { ...placed, stored: present === own ? 'equal' : 'different' }
      digests.set(id, own)
      return { ...placed, stored: undefined }
    })
  }

  async #digestsOf(keys: Item[]): Promise<Map<string, string>> {
    const digests = new Map<string, string>()
    await readItems(this.#side, keys, (id, _, item) => void digests.set(id, digestOf(item, undefined, 0))).catch(
      cause => {
        if (!hasCode(cause, 'AccessDeniedException')) throw cause
        const remedy = 'To keep existing items, the load must read them. Allow that, or replace them with --overwrite.'
        throw new FatalError(`${cause.message}\n${remedy}`, { cause })
      },
    )
    return digests
  }
}

/** A deletion, and an item of an incremental export, are meant to change what the table has. */
function isChange({ entry, part }: Placed, parts: Part[]): boolean {
  return Boolean(entry.isDelete || parts[part]!.isIncremental)
}

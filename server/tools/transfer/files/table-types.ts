/** Knows the types that attributes have in a table and in the files that were read for it so far. */

import type { CsvPreview } from '../../../data/item-files/csv-items.ts'
import {
  addType,
  addTypes,
  type KnownTypes,
  merged,
  noSample,
  SAMPLED_ITEMS,
  type Sample,
  sampleTable,
} from '../../../data/item-files/known-types.ts'
import { ATTRIBUTE_TYPES } from '../../../data/item-files/typed-csv.ts'
import type { Item } from '../../../data/model/item.ts'
import { type Endpoint, hasCode } from '../endpoint.ts'
import type { Target } from './targets.ts'

export class TableTypes {
  readonly #endpoint: Endpoint
  readonly #target: Target
  #known: KnownTypes = new Map()
  #sample: Sample | undefined

  constructor(endpoint: Endpoint, target: Target) {
    this.#endpoint = endpoint
    this.#target = target
  }

  /** Forgets the files, so that reading them again makes the same decisions. */
  startOver(): void {
    this.#known = new Map()
  }

  /** `position` counts the items of the file. */
  addItem(item: Item, position: number): void {
    if (position < SAMPLED_ITEMS) addTypes(this.#known, [item])
  }

  /** A sparse column may have had no value among the sampled items. */
  addColumns({ columns }: CsvPreview): void {
    for (const column of columns) {
      const type = ATTRIBUTE_TYPES.find(each => each === column.type)
      if (type) addType(this.#known, column.name, type)
    }
  }

  /** The table is scanned at most once. The result is a copy, which the file that is being read does not change. */
  async known(onNote: (note: string) => void): Promise<KnownTypes> {
    if (!this.#sample && this.#target.exists) {
      const { TableName } = this.#target.table
      this.#sample = await sampleTable(input => this.#endpoint.call('Scan', { TableName, ...input })).catch(error => {
        if (!hasCode(error, 'AccessDeniedException')) throw error
        return noSample('Scan is denied')
      })
      if (this.#sample.note) onNote(this.#sample.note)
    }
    return merged(this.#known, this.#sample?.known ?? new Map())
  }
}

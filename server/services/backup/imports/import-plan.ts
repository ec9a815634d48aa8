/** Fixes the files of an import in its record, so that every attempt reads the same ones (INV-B8). */
import { changeRecord } from '../../../cluster/jobs/job-record.ts'
import type { Metadata } from '../../../ports/metadata/metadata.ts'
import type { ObjectEntry, ObjectStore } from '../../../ports/objects/objects.ts'
import { checkInventory, checkNotReplaced, type Inventory, inTurns, inventoryOf } from '../planned-files.ts'
import { type Listing, listInput } from './import-reader.ts'
import type { Tallier } from './import-tally.ts'
import type { ImportRecord } from './imports.ts'

/** `key` is the metadata key of the record. */
type Planned = { key: string; record: ImportRecord; bucket: ObjectStore }

/** The methods throw InputChanged, TooManyFiles, and the errors of the bucket and the metadata. */
export class ImportPlan {
  readonly #planned: Planned
  readonly #metadata: Metadata
  #listing: Promise<Listing & { inventory: Inventory }> | undefined

  constructor(planned: Planned, metadata: Metadata) {
    this.#planned = planned
    this.#metadata = metadata
  }

  /** Returns the files in the order of their names. */
  async files(): Promise<ObjectEntry[]> {
    return (await this.#listed()).files
  }

  /** Counts each link or special file as an error. They are not in the inventory. */
  async countRefused(tallier: Tallier): Promise<void> {
    for await (const { name, refusal } of inTurns((await this.#listed()).refused)) tallier.refuseFile(name, 0, refusal!)
  }

  /** `read` has the files that were read to their ends, or reported as errors. */
  async checkConsumed(read: Inventory): Promise<void> {
    const { bucket, record } = this.#planned
    const { files, inventory } = await this.#listed()
    await checkNotReplaced(bucket, record.request.keyPrefix ?? '', files)
    checkInventory(inventory, read)
  }

  #listed() {
    return (this.#listing ??= this.#list())
  }

  async #list() {
    const { key, record, bucket } = this.#planned
    const listing = await listInput({ bucket, request: record.request })
    const found = await inventoryOf(listing.files)
    const saved = await changeRecord<ImportRecord>(this.#metadata, key, current => ({
      ...current,
      input: current.input ?? found,
    }))
    if (!saved) throw new Error('the record of the import is gone')
    checkInventory(saved.input!, found)
    return { ...listing, inventory: found }
  }
}

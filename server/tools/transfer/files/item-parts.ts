/** Opens files that hold nothing but items: CSV, JSON and Amazon Ion. */

import { Attributes } from '../../../data/item-files/attributes.ts'
import { openItemFile } from '../../../data/item-files/item-file.ts'
import { Notes } from '../../../data/item-files/notes.ts'
import { atLine, BadValue, type Entry, FileProblem, type ReadOptions } from '../../../data/item-files/options.ts'
import { getOwn } from '../../../data/model/item.ts'
import { RowRefused } from '../../../services/backup/formats/csv.ts'
import { loadIonStructs } from '../../../services/backup/formats/ion-reader.ts'
import { FileRefused, linesOf } from '../../../services/backup/formats/lines.ts'
import { bytesOf } from './bytes.ts'
import type { Part } from './source.ts'

/** `fixed` overrides the user's choices. */
export function textPart(path: string, bytes: number, fixed?: Partial<ReadOptions>): Part {
  return { path, bytes, open: (options, onBytes) => openItemFile(bytesOf(path, onBytes), { ...options, ...fixed }) }
}

/** Each line of an incremental export is a `Record`, and each line of a full one an `Item`. */
export function ionPart(path: string, bytes: number, wrapper: 'Item' | 'Record'): Part {
  return {
    path,
    bytes,
    open: async (options, onBytes) => ({ entries: ionEntries(bytesOf(path, onBytes), wrapper, options) }),
  }
}

async function* ionEntries(
  bytes: AsyncIterable<Uint8Array>,
  wrapper: 'Item' | 'Record',
  options: ReadOptions,
): AsyncGenerator<Entry> {
  const parse = await loadIonStructs(wrapper)
  const notes = new Notes(options.onNote)
  const attributes = new Attributes(options)
  let line: number | undefined
  try {
    for await (const found of linesOf(bytes, 'NONE', { format: 'ION', endsAtLongLine: true })) {
      line = found.number
      if (found.text === undefined) throw new RowRefused(found.problem)
      const members = parse(found.text)
      const content = getOwn(members, wrapper)?.M
      if (!content) throw new RowRefused(`The line has no ${wrapper}`)
      for (const name in members) if (name !== wrapper) notes.skippedMember(line, name)
      const { Keys, NewImage } = content
      if (wrapper === 'Item') yield { line, item: attributes.checkKeys(content) }
      else if (NewImage) yield { line, item: attributes.checkKeys({ ...Keys?.M, ...NewImage.M }) }
      else yield { line, item: attributes.checkKeys(Keys?.M ?? {}), isDelete: true }
    }
  } catch (error) {
    if (error instanceof RowRefused || error instanceof FileRefused) throw new FileProblem(line, `${error.message}.`)
    throw error instanceof BadValue ? atLine(line!, error) : error
  }
}

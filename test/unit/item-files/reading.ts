/** Reads a text with the reader of item files. */

import { toPlainJson } from '../../../scripts/harness/plain-json.ts'
import { AppliedChoices } from '../../../server/data/item-files/applied-choices.ts'
import { openItemFile } from '../../../server/data/item-files/item-file.ts'
import { addTypes } from '../../../server/data/item-files/known-types.ts'
import { type Choices, type Entry, FileProblem, type ReadOptions } from '../../../server/data/item-files/options.ts'
import type { Item, ScalarType } from '../../../server/data/model/item.ts'

export type Settings = Omit<Choices, 'types'> & {
  /** The types of the key `id` and of index keys. */
  keys?: Record<string, ScalarType>
  types?: Record<string, string>
  /** The items that the table has. */
  present?: Item[]
  allowDeletes?: boolean
  onNote?(note: string): void
  /** The file arrives in pieces of this many bytes. */
  piece?: number
}

export function open(
  file: string | Uint8Array,
  { keys, types, present = [], piece = 1 << 16, allowDeletes, onNote, ...choices }: Settings = {},
) {
  const bytes = Buffer.from(file)
  const pieces = Array.from({ length: Math.ceil(bytes.length / piece) }, (_, i) =>
    bytes.subarray(i * piece, (i + 1) * piece),
  )
  const definitions = Object.entries<ScalarType>({ id: 'S', ...keys })
  const applied = new AppliedChoices(
    { ...choices, types: types && (new Map(Object.entries(types)) as ReadOptions['types']) },
    (option, value, column) => `<${[option, column, value].filter(Boolean).join(' ')}>`,
  )
  return applied.open(options => openItemFile(pieces, options), {
    allowDeletes,
    onNote,
    knownTypes: async () => addTypes(new Map(), present),
    table: {
      KeySchema: [{ AttributeName: 'id' }],
      AttributeDefinitions: definitions.map(([AttributeName, AttributeType]) => ({ AttributeName, AttributeType })),
    },
  })
}

export async function entriesOf(file: string | Uint8Array, settings?: Settings): Promise<Entry[]> {
  const all: Entry[] = []
  for await (const entry of (await open(file, settings)).entries) all.push(entry)
  return all
}

export async function notesOn(file: string, settings?: Settings): Promise<string> {
  const notes: string[] = []
  await entriesOf(file, { ...settings, onNote: note => notes.push(note) })
  return notes.join('\n')
}

/** Returns the items as lines of plain JSON, or the message of the problem. */
export async function read(file: string | Uint8Array, settings?: Settings): Promise<string> {
  try {
    return (await entriesOf(file, settings)).map(({ item }) => toPlainJson(item)).join('\n')
  } catch (error) {
    if (error instanceof FileProblem) return error.message
    throw error
  }
}

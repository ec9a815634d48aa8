/** Reads a table's definition from JSON: that of a dump, the input of CreateTable, or the output of DescribeTable. */
import { parseExactJson } from '../../../data/item-files/json-parser.ts'
import { FileProblem } from '../../../data/item-files/options.ts'
import { type CreateTableInput, createInputOf, omissionsOf, type TableDescription } from '../table-definition.ts'
import type { TableDefinition } from '../tables.ts'
import { startOf } from './bytes.ts'
import type { Source } from './source.ts'

type Forms = Partial<TableDefinition & CreateTableInput> & { Table?: TableDescription }

/** Returns undefined if the text is no definition. Errors: FileProblem. */
export function definitionIn(path: string, text: string): Source | undefined {
  if (!text.includes('"KeySchema"')) return undefined
  let json: Forms | null
  try {
    json = JSON.parse(text.trim())
  } catch {
    return undefined
  }
  const table = json?.Table ?? json?.table ?? json
  if (!Array.isArray(table?.KeySchema)) return undefined
  return sourceOf(path, () => {
    if (json!.Table)
      return { definition: { table: createInputOf(json!.Table), settings: {} }, notes: omissionsOf(json!.Table) }
    return { definition: { table: table as CreateTableInput, settings: { ...json!.settings } } }
  })
}

/** Errors: FileProblem, and those of the file system. */
export async function readDefinitionFile(path: string, encoding?: string): Promise<Source> {
  const { text, isWhole } = await startOf(path, encoding)
  if (!isWhole) throw new FileProblem(undefined, 'The definition of a table may have at most 1 MB.')
  const source = definitionIn(path, text)
  if (source) return source
  // This names the line of a syntax error.
  parseExactJson(text)
  throw malformed()
}

/** Checks as much of a definition as the readers need. The server checks the rest. Errors: FileProblem. */
export function sourceOf(path: string, convert: () => { definition: TableDefinition; notes?: string[] }): Source {
  try {
    const { definition, notes } = convert()
    const { TableName, KeySchema, AttributeDefinitions } = definition.table
    const names = AttributeDefinitions.map(({ AttributeName, AttributeType }) =>
      typeof AttributeName === 'string' && ['S', 'N', 'B'].includes(AttributeType) ? AttributeName : null,
    )
    const hasKeys = KeySchema.length > 0 && KeySchema.every(key => names.includes(key.AttributeName))
    if (typeof TableName !== 'string' || !hasKeys || names.includes(null)) throw malformed()
    return { path, table: TableName, definition, notes, parts: [] }
  } catch (error) {
    // A member is missing or has another type.
    throw error instanceof TypeError ? malformed() : error
  }
}

function malformed(): FileProblem {
  return new FileProblem(undefined, 'The definition of a table needs its name, its keys and their types S, N or B.')
}

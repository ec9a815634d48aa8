/** The command `convert`: it prints a template's tables as Table resources, or creates them at an endpoint. */
import { basename } from 'node:path'
import { FatalError } from '../../../base/fatal-error.ts'
import { InvalidFile, readText } from '../../../base/files/text-file.ts'
import type { Endpoint } from '../endpoint.ts'
import { applySettings, enableInsights, type TableSettings } from '../table-settings.ts'
import { createTable } from '../tables.ts'
import { quoted } from './inputs.ts'
import { formatResources } from './table-resource.ts'
import { readTemplate, type Template, type TemplateOptions } from './template.ts'
import type { TemplateTable } from './template-table.ts'

/** The CDK names each template after its stack. */
const CDK_FILE = /^([A-Za-z][A-Za-z0-9-]*)\.template\.json$/

/** Without an endpoint, the resources go to the standard output. Resolves with the exit code. Errors: FatalError. */
export async function convert(path: string, options: TemplateOptions, endpoint: Endpoint | undefined): Promise<number> {
  const { tables, skipped, notes } = await readTemplateFile(path, { ...options, withRegions: !endpoint })
  for (const sentence of skipped) console.error(`Skipped ${sentence}`)
  for (const note of notes) console.error(note)
  if (tables.length === 0) throw new FatalError(`${path} defines no table.`)
  if (!endpoint) {
    for (const { logicalId, input } of tables) console.error(`${quoted(logicalId)} is the table ${input.TableName}.`)
    process.stdout.write(formatResources(tables))
    return 0
  }
  let exitCode = 0
  for (const table of tables) {
    const { isNew, problems } = await createTemplateTable(endpoint, table)
    const outcome = isNew ? 'was created' : 'exists and was not changed'
    console.log(`${quoted(table.logicalId)} is the table ${table.input.TableName}, which ${outcome}.`)
    for (const problem of problems) console.error(problem)
    if (problems.length > 0) exitCode = 1
  }
  return exitCode
}

/** Errors: FatalError. */
export async function readTemplateFile(path: string, options: TemplateOptions): Promise<Template> {
  try {
    return readTemplate(await readText(path), { stackName: CDK_FILE.exec(basename(path))?.[1], ...options })
  } catch (error) {
    const { code, message } = error as NodeJS.ErrnoException
    if (code === 'EISDIR') throw new FatalError(`${path} is a folder. Give the file of one template.`)
    if (!(error instanceof InvalidFile) && code === undefined) throw error
    throw new FatalError(`${path}: ${message}.`, { cause: error })
  }
}

/** `problems` has a sentence for each setting that the server refused. Errors: FatalError. */
export async function createTemplateTable(
  endpoint: Endpoint,
  definition: TemplateTable,
): Promise<{ isNew: boolean; problems: string[] }> {
  const { table, isNew } = await createTable(endpoint, definition.input)
  if (!isNew) return { isNew, problems: [] }
  const problems = definition.hasInsights ? await enableInsights(endpoint, table.TableName) : []
  return { isNew, problems: [...problems, ...(await applySettings(endpoint, table, settingsOf(definition)))] }
}

export function settingsOf({ settings, scaling }: TemplateTable): TableSettings {
  return { ...settings, scaling: scaling.length > 0 ? scaling : undefined }
}

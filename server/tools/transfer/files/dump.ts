/** Writes a table to a folder in the layout of DynamoDB's exports, with the table's definition beside the manifests. */
import { randomUUID } from 'node:crypto'
import { existsSync } from 'node:fs'
import { readdir, rm, writeFile } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { FatalError } from '../../../base/fatal-error.ts'
import { makePrivateFolder } from '../../../base/files/filesystem.ts'
import { stampedId } from '../../../cluster/state/records.ts'
import { schemaOfDescription } from '../../../data/item-files/entry-check.ts'
import { indexKeyProblem } from '../../../data/model/key.ts'
import { itemSize } from '../../../data/model/size.ts'
import { DataFiles, type ExportAbout, ExportFiles } from '../../../services/backup/exports/export-files.ts'
import type { Endpoint } from '../endpoint.ts'
import { type ScanOptions, scanTable } from '../parallel-scan.ts'
import { formatCount, Meter, type Progress } from '../progress.ts'
import type { TableDescription } from '../table-definition.ts'
import { describeTable, readDefinition } from '../tables.ts'
import { DEFINITION, EXPORTS_FOLDER, readSummary, SUMMARY } from './exports.ts'
import { inFile } from './source.ts'

export type DumpOptions = Pick<ScanOptions, 'limit'> & { segments?: number; progress?: Pick<Progress, 'say' | 'show'> }

/** `path` is the dump's own folder. `problems` has a sentence for each part of the table that its definition lacks. */
export type Dumped = { path: string; items: number; problems: string[] }

/** The size of a data file before compression. With that of an export, the command would need 300 MB. */
const FILE_BYTES = 4 * 1024 * 1024

/** The summary is written last, so a dump that was interrupted is never taken for a whole one. Errors: FatalError. */
export async function dumpTable(
  endpoint: Endpoint,
  name: string,
  folder: string,
  { segments, limit, progress }: DumpOptions = {},
): Promise<Dumped> {
  const table = await describeTable(endpoint, name)
  await inFile(folder, () => refuseSecondDump(folder, table.TableName))
  const { definition, problems } = await readDefinition(endpoint, table)
  const about = aboutDump(table, Date.now())
  const path = join(folder, EXPORTS_FOLDER, about.id)
  const put = (key: string, bytes: Uint8Array) => inFile(join(folder, key), () => store(join(folder, key), bytes))
  const manifests = new ExportFiles({ put }, about)
  const files = new DataFiles(about, (key, bytes) => put(key, bytes).then(() => bytes))
  const meter = new Meter('item')
  const hide = progress?.show(() => `${table.TableName}: ${meter.text(table.ItemCount)}`)
  try {
    await manifests.begin()
    const { indexes } = schemaOfDescription(table)
    const late = new Set<string>()
    let size = 0
    // The segments take turns, because they share the file that is being filled.
    let turn = Promise.resolve()
    await scanTable(endpoint, { table: name, segments, limit }, ({ items }) => {
      turn = turn.then(async () => {
        for (const item of items) {
          size += itemSize(item)
          for (const index of indexes)
            if (!late.has(index.name) && indexKeyProblem(index, item, 'put')) late.add(index.name)
          await files.write(`{"Item":${JSON.stringify(item)}}`, FILE_BYTES)
        }
        meter.add(items.length)
      })
      return turn
    })
    if (late.size > 0) definition.lateIndexes = [...late].sort()
    await put(join(EXPORTS_FOLDER, about.id, DEFINITION), Buffer.from(`${JSON.stringify(definition, undefined, 2)}\n`))
    await manifests.finish(await files.end(), size, Date.now())
  } catch (error) {
    // The user needs the first error. What may remain has no manifest.
    await rm(path, { recursive: true, force: true }).catch(() => {})
    throw error
  } finally {
    hide?.()
  }
  for (const problem of problems) progress?.say(`${table.TableName}: ${problem}`)
  progress?.say(`Dumped ${formatCount(meter.count, 'item')} of ${table.TableName} to ${path}.`)
  return { path, items: meter.count, problems }
}

/** A folder may hold many tables, but with two dumps of one, `load` could not know which is meant. */
async function refuseSecondDump(folder: string, table: string): Promise<void> {
  const exports = join(folder, EXPORTS_FOLDER)
  for (const name of existsSync(exports) ? await readdir(exports) : []) {
    const path = join(exports, name)
    if (existsSync(join(path, SUMMARY)) && (await readSummary(path)).table === table)
      throw new FatalError(`${path} already holds the table ${table}. Remove it, or choose another folder.`)
  }
}

function aboutDump(
  { TableName, TableArn = `table/${TableName}`, TableId = '' }: TableDescription,
  now: number,
): ExportAbout {
  const id = stampedId(now, randomUUID())
  return {
    id,
    tableArn: TableArn,
    exportArn: `${TableArn}/export/${id}`,
    startedAt: now,
    archive: { tableId: TableId },
    request: { type: undefined, time: now, bucket: '', sse: 'AES256', format: 'DYNAMODB_JSON', asked: '' },
  }
}

async function store(path: string, bytes: Uint8Array): Promise<void> {
  await makePrivateFolder(dirname(path))
  await writeFile(path, bytes, { flush: true })
}

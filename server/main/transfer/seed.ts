/** Loads the paths of `--seed` into a server that runs in this process and does not listen yet. */
import { readdir, stat } from 'node:fs/promises'
import { Socket } from 'node:net'
import { join } from 'node:path'
import { FatalError } from '../../base/fatal-error.ts'
import type { ApiHandler } from '../../gateway/http/message.ts'
import { connect, type Endpoint } from './endpoint.ts'
import { DATA_FILE } from './files/file-sources.ts'
import { loadPaths } from './files/load.ts'

export type SeedOptions = { paths: string[]; region: string; say(sentence: string): void }

const TEMPLATE = /\.(ya?ml|template)$|(^|[./\\])(template|cloudformation-template-[\w-]+)\.json$/

/** The messages of `convert` and `load` suggest options of those commands. */
const OPTIONS_HINT =
  'A seed takes no options. Change its files, or run tavola convert or load, and use a dump as the seed.'

/** Errors: FatalError. */
export async function loadSeed(endpoint: Endpoint, options: SeedOptions): Promise<void> {
  try {
    await load(endpoint, options)
  } catch (cause) {
    if (!(cause instanceof FatalError) || !/ --(?!region)[a-z]/.test(cause.message)) throw cause
    throw new FatalError(`${cause.message}\n${OPTIONS_HINT}`, { cause })
  }
}

async function load(endpoint: Endpoint, { paths, region, say }: SeedOptions): Promise<void> {
  const all = (await Promise.all(paths.map(withTemplatesApart))).flat()
  const problems: string[] = []
  for (const path of all.filter(path => TEMPLATE.test(path))) {
    const { createTemplateTable, readTemplateFile } = await import('./templates/convert.ts')
    const { tables, skipped } = await readTemplateFile(path, { region, values: [] })
    for (const sentence of skipped) say(`${path}: Skipped ${sentence}`)
    if (tables.length === 0) throw new FatalError(`${path} defines no table.`)
    for (const table of tables) {
      const created = await createTemplateTable(endpoint, table)
      if (!created.isNew) throw new FatalError(`${path} defines the table ${table.input.TableName} a second time.`)
      problems.push(...created.problems)
      say(`Created the table ${table.input.TableName} of ${path}.`)
    }
  }
  const files = all.filter(path => !TEMPLATE.test(path))
  const progress = { say, show: () => () => {} }
  if (files.length > 0)
    problems.push(...(await loadPaths(endpoint, files, { progress })).flatMap(each => each.problems))
  if (problems.length > 0) throw new FatalError(`The seed cannot be loaded completely. ${problems.join('\n')}`)
}

/** An entry that cannot be examined goes to the loader, which reports it. A dangling link is no folder. */
function mayBeFolder(path: string): Promise<boolean> {
  return stat(path).then(
    found => found.isDirectory(),
    error => error.code !== 'ENOENT',
  )
}

/** Replaces a folder that contains templates with its entries, because the loader does not know templates. */
async function withTemplatesApart(path: string): Promise<string[]> {
  // The loader explains why a path cannot be read.
  const names = (await readdir(path).catch(() => [])).filter(name => !name.startsWith('.')).sort()
  if (!names.some(name => TEMPLATE.test(name))) return [path]
  const entries: string[] = []
  for (const entry of names.map(name => join(path, name)))
    if (TEMPLATE.test(entry) || DATA_FILE.test(entry) || (await mayBeFolder(entry))) entries.push(entry)
  return entries
}

/** The URL appears only in messages. Nothing is sent to it. */
export function internalEndpoint(api: ApiHandler): Endpoint {
  const socket = new Socket()
  return connect({
    url: 'http://localhost',
    async exchange(headers, body) {
      const request = { method: 'POST', url: '/', headers, rawHeaders: Object.entries(headers).flat(), body, socket }
      const reply = await api(request, 'seed')
      reply.onSent?.()
      return { status: reply.status, headers: {}, body: Buffer.from(reply.body) }
    },
  })
}

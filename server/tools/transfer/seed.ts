/** Loads the paths of `--seed` into a server that runs in this process and does not listen yet. */
import { existsSync } from 'node:fs'
import { readdir, stat } from 'node:fs/promises'
import { Socket } from 'node:net'
import { join } from 'node:path'
import { FatalError } from '../../base/fatal-error.ts'
import type { ApiHandler } from '../../gateway/http/message.ts'
import { connect, type Endpoint } from './endpoint.ts'
import { DATA_FILE } from './files/file-sources.ts'
import { loadPaths } from './files/load.ts'
import type { Input } from './files/source.ts'
import { inLoadOrder, skipped } from './files/sources.ts'
import { MissingTable } from './files/targets.ts'
import { TEMPLATE_NAME } from './files/template-file.ts'

export type SeedOptions = {
  /** Each is a path, or `TABLE=PATH`. */
  paths: string[]
  /** The values for all templates. */
  values?: [name: string, value: string][]
  /** It is missing unless the user has chosen one. */
  region?: string
  say(sentence: string): void
  /** It gets what was assumed or skipped, if the user does not see `say`. */
  warn?(sentence: string): void
}

/** The messages of `load` suggest options of that command. */
const LOAD_OPTION = / --(?!region|seed)[a-z]/
const OPTIONS_HINT =
  'These are options of tavola load. For a seed, change the file, or load it once and use a dump as the seed.'

/** Errors: FatalError. */
export async function loadSeed(endpoint: Endpoint, options: SeedOptions): Promise<void> {
  try {
    await load(endpoint, options)
  } catch (cause) {
    if (!(cause instanceof FatalError)) throw cause
    const message = cause instanceof MissingTable ? await missingTable(endpoint, cause) : withSeedFlag(cause.message)
    throw new FatalError(LOAD_OPTION.test(message) ? `${message}\n${OPTIONS_HINT}` : message, { cause })
  }
}

async function load(endpoint: Endpoint, options: SeedOptions): Promise<void> {
  const { paths, region, say, warn = say } = options
  const inputs = (await Promise.all(paths.map(path => inputsOf(path, warn)))).flat()
  const isTemplate = ({ path, table }: Input) => table === undefined && TEMPLATE_NAME.test(path)
  const problems = await createTables(endpoint, inputs.filter(isTemplate), options)
  const files = inputs.filter(input => !isTemplate(input))
  const progress = { say, warn: withOptionsHint(warn), show: () => () => {} }
  // The database is new, so only the seed's own items can be replaced.
  const loading = { progress, templateRegion: region, overwrite: true, withPolicy: true }
  const loaded = files.length > 0 ? await loadPaths(endpoint, files, loading) : []
  problems.push(...loaded.flatMap(each => each.problems))
  if (problems.length > 0) throw new FatalError(`The seed cannot be loaded completely. ${problems.join('\n')}`)
}

/** Resolves with a sentence for each setting that the server refused. */
async function createTables(endpoint: Endpoint, templates: Input[], options: SeedOptions): Promise<string[]> {
  const { region, values = [], say, warn = say } = options
  const problems: string[] = []
  let unused = values.map(([name]) => name)
  for (const { path } of templates) {
    const { createTemplateTable, readTemplateFile } = await import('./templates/convert.ts')
    const { tables, skipped, leftOut, notes, unusedValues } = await readTemplateFile(path, {
      region,
      values,
      sharesValues: true,
    })
    unused = unused.filter(name => unusedValues.includes(name))
    const ofTables = new Set(leftOut)
    for (const sentence of skipped) (ofTables.has(sentence) ? warn : say)(`${path}: Skipped ${withSeedFlag(sentence)}`)
    for (const note of notes) warn(`${path}: ${withSeedFlag(note)}`)
    if (tables.length === 0) throw new FatalError(`${path} defines no table.`)
    for (const table of tables) {
      const created = await createTemplateTable(endpoint, table)
      if (!created.isNew) throw new FatalError(`${path} defines the table ${table.input.TableName} a second time.`)
      problems.push(...created.problems)
      say(`Created the table ${table.input.TableName} of ${path}.`)
    }
  }
  if (unused.length > 0)
    throw new FatalError(`No template uses ${unused.join(', ')}. Check the names after --seed-set.`)
  return problems
}

/** Only the first warning that suggests an option gets the hint. */
function withOptionsHint(warn: SeedOptions['say']): SeedOptions['say'] {
  let isDue = true
  return sentence => {
    if (!isDue || !LOAD_OPTION.test(sentence)) return warn(sentence)
    isDue = false
    warn(`${sentence} ${OPTIONS_HINT}`)
  }
}

function withSeedFlag(message: string): string {
  return message.replace(' with --set ', ' with --seed-set ')
}

async function missingTable(endpoint: Endpoint, { source }: MissingTable): Promise<string> {
  const { TableNames } = await endpoint.call<{ TableNames: string[] }>('ListTables', {})
  const others = TableNames.length > 0 ? ` Its templates define ${TableNames.join(', ')}.` : ''
  return `The seed defines no table ${source.table}.${others} Add a template, or name the table with --seed TABLE=${source.path}.`
}

/** A path that exists is never split, even if it contains an equals sign. */
async function inputsOf(text: string, warn: SeedOptions['say']): Promise<Input[]> {
  const [, table, path] = /^([\w.-]{3,255})=(.+)$/s.exec(text) ?? []
  if (path !== undefined && !existsSync(text)) return [{ path, table }]
  return (await withTemplatesApart(text, warn)).map(path => ({ path }))
}

/** An entry that cannot be examined goes to the loader, which reports it. A dangling link is no folder. */
function mayBeFolder(path: string): Promise<boolean> {
  return stat(path).then(
    found => found.isDirectory(),
    error => error.code !== 'ENOENT',
  )
}

/** Replaces a folder that contains templates with its entries, because the loader skips YAML in folders. */
async function withTemplatesApart(path: string, warn: SeedOptions['say']): Promise<string[]> {
  // The loader explains why a path cannot be read.
  const all = await readdir(path).catch(() => [])
  if (!all.some(name => !name.startsWith('.') && TEMPLATE_NAME.test(name))) return [path]
  const entries: string[] = []
  for (const name of all.sort(inLoadOrder)) {
    const entry = join(path, name)
    const isUsable = TEMPLATE_NAME.test(entry) || DATA_FILE.test(entry) || (await mayBeFolder(entry))
    const isHidden = name.startsWith('.')
    if (isUsable && !isHidden) entries.push(entry)
    else if (isUsable || !isHidden) warn(skipped(entry, isHidden ? 'hidden' : 'unknown'))
  }
  return entries
}

/** The URL appears only in messages. Nothing is sent to it. */
export function internalEndpoint(api: ApiHandler): Endpoint {
  const socket = new Socket()
  return connect({
    url: 'http://localhost',
    async exchange({ method, headers, body = '' }) {
      const rawHeaders = Object.entries(headers).flat()
      const request = { method, url: '/', headers, rawHeaders, body: Buffer.from(body), socket }
      const reply = await api(request, 'seed')
      reply.onSent?.()
      return { status: reply.status, headers: {}, body: Buffer.from(reply.body) }
    },
  })
}

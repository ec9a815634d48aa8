/** Whatever the loader of an earlier release has loaded gives the same tables and items now, unless that is intended. */
import { pathToFileURL } from 'node:url'
import test from 'ava'
import { type Build, LAST_RELEASE, ofCommit, own, VERSION_0_5, VERSION_0_6 } from '../../scripts/harness/builds.ts'
import { connect } from '../../server/tools/transfer/endpoint.ts'
import type { LoadOptions, loadPaths } from '../../server/tools/transfer/files/load.ts'
import { scanTable } from '../../server/tools/transfer/parallel-scan.ts'
import { drop } from '../api/api.ts'
import { clientOf } from '../helpers/clients.ts'
import { startTestNode } from '../helpers/node.ts'
import { loaderFor } from '../transfer/files/loading.ts'
import { folderWith } from '../transfer/files/samples.ts'
import { LOAD_INPUTS } from './load-inputs.ts'

/** `tables` is missing if the command would have failed. */
type Result = { output: string; tables?: Record<string, object> }
type Loader = (folder: string, options?: LoadOptions) => Promise<Result>

const cleanups: (() => unknown)[] = []

/** Each loader gets a server of this version, which is empty before every load. */
async function loaderOf({ main, remove }: Build): Promise<Loader> {
  const moduleOf = (name: string) => import(new URL(`../server/tools/transfer/${name}`, pathToFileURL(main)).href)
  const load: typeof loadPaths = (await moduleOf('files/load.ts')).loadPaths
  const connectTo: typeof connect = (await moduleOf('endpoint.ts')).connect
  const node = await startTestNode()
  const db = clientOf(node.endpoint)
  cleanups.push(
    () => db.destroy(),
    () => node.close(),
    remove,
  )
  const endpoint = connect({ url: node.endpoint })
  const { definitionOf } = loaderFor(endpoint)

  async function takeTable(table: string): Promise<object> {
    const items: Record<string, object> = {}
    const definition = await definitionOf(table)
    const key = definition.KeySchema.map(({ AttributeName }) => AttributeName)
    await scanTable(endpoint, { table }, page => {
      for (const item of page.items) items[JSON.stringify(key.map(name => item[name]))] = item
    })
    await drop(db, table)
    return { definition, items }
  }

  return async (folder, options) => {
    const lines: string[] = []
    const progress = { say: (line: string) => void lines.push(line), show: () => () => {} }
    const isLoaded = await load(connectTo({ url: node.endpoint }), [folder], { ...options, progress }).then(
      results => results.every(({ problems }) => problems.length === 0),
      error => void lines.push(String(error)),
    )
    const tables: Record<string, object> = {}
    for (const name of (await db.listTables({})).TableNames!) tables[name] = await takeTable(name)
    return { output: lines.join('\n'), tables: isLoaded ? tables : undefined }
  }
}

const current = await loaderOf(own)
const released = new Map([
  ['0.5.0', await loaderOf(await ofCommit(VERSION_0_5))],
  ['0.6.0', await loaderOf(await ofCommit(VERSION_0_6))],
  [LAST_RELEASE.version, await loaderOf(await ofCommit(LAST_RELEASE.commit))],
])

test.after.always(async () => {
  for (const cleanup of cleanups) await cleanup()
})

for (const [name, { files, options, differs }] of Object.entries(LOAD_INPUTS))
  test.serial(name, async t => {
    const folder = await folderWith(t, files)
    const [now, ...earlier] = await Promise.all([current, ...released.values()].map(load => load(folder, options)))
    t.true(
      earlier.some(({ tables }) => tables),
      `No release loads this input. ${earlier[0]!.output}`,
    )
    if (differs) t.regex(now!.output, differs.output)
    for (const [i, version] of [...released.keys()].entries()) {
      const { tables } = earlier[i]!
      if (differs?.from.includes(version)) {
        t.truthy(tables, `${version} does not load this input.`)
        t.notDeepEqual(now!.tables, tables, `The difference from ${version} has gone.`)
      } else if (tables) t.deepEqual(now!.tables, tables, `${version} differs. ${now!.output}`)
    }
  })

/** Prepares builds of Tavola: this checkout, and older commits. */
import { spawnSync } from 'node:child_process'
import { existsSync } from 'node:fs'
import { cp, mkdtemp, readFile, rm, symlink } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'

const ROOT = fileURLToPath(new URL('../..', import.meta.url))

const BINDING = '@harperfast/rocksdb-js'
/** test/package.json installs the version of the binding that the releases from 0.4 to 0.7 have. */
const RELEASED_BINDING = join(ROOT, 'test/node_modules/released-rocksdb-js')

/** The commits of the earlier releases. Version 0.3 is the last with SQLite files. */
export const VERSION_0_1 = '58eddbf'
export const VERSION_0_2 = 'b98f5b0'
export const VERSION_0_3 = 'edcc1d84'
export const VERSION_0_4 = '6341913f'
export const VERSION_0_5 = 'dc4cf60c'
export const VERSION_0_6 = '5dc3deb6'
export const VERSION_0_7 = '93b55abf'
export const VERSION_0_8 = 'f9612aea'

export const RELEASES = {
  '0.1': VERSION_0_1,
  '0.2': VERSION_0_2,
  '0.3': VERSION_0_3,
  '0.4': VERSION_0_4,
  '0.5': VERSION_0_5,
  '0.6': VERSION_0_6,
  '0.7': VERSION_0_7,
  '0.8': VERSION_0_8,
}

/** CI upgrades a cluster, the chart and a data folder from this release. */
export const LAST_RELEASE = { version: '0.8.0', commit: VERSION_0_8 }

/** A build has the path of its `bin/tavola.js`. */
export type Build = { main: string; remove(): Promise<void> }

export const own: Build = { main: join(ROOT, 'bin', 'tavola.js'), remove: async () => {} }

/**
 * Extracts a commit's program from the history, and the files in `more`. It runs with the packages of this checkout, but
 * with its own version of RocksDB's binding, whose defaults decide how the files are written.
 */
export async function ofCommit(commit: string, more: string[] = []): Promise<Build> {
  const path = await mkdtemp(join(tmpdir(), 'tavola-build-'))
  const archive = `git -C '${ROOT}' archive '${commit}' server bin package.json ${more.join(' ')} | tar -x -C '${path}'`
  const { status, stderr } = spawnSync('bash', ['-o', 'pipefail', '-c', archive], { encoding: 'utf8' })
  if (status !== 0) throw new Error(`The git history lacks ${commit}. Try "git fetch --unshallow". ${stderr}`)
  await symlink(join(ROOT, 'node_modules'), join(path, 'node_modules'))
  await copyBinding(path)
  return { main: join(path, 'bin', 'tavola.js'), remove: () => rm(path, { recursive: true, force: true }) }
}

/** It is a copy, because a link would point out of a container's image. */
async function copyBinding(build: string): Promise<void> {
  const [wanted, current] = await Promise.all([build, ROOT].map(bindingVersionOf))
  if (wanted === undefined || wanted === current) return
  // Most benchmarks do not install the packages of the tests.
  if (!existsSync(RELEASED_BINDING)) spawnSync('sh', [join(ROOT, 'scripts/packages')], { stdio: 'inherit' })
  const { version } = await manifestOf(RELEASED_BINDING)
  if (version !== wanted)
    throw new Error(`This build needs ${BINDING} ${wanted}, but test/package.json has ${version}.`)
  const modules = join(build, 'server/node_modules')
  // The compiled library is in another package of the same scope.
  await cp(join(RELEASED_BINDING, '../@harperfast'), join(modules, '@harperfast'), { recursive: true })
  await cp(RELEASED_BINDING, join(modules, BINDING), { recursive: true })
}

type Manifest = { version: string } & Partial<Record<'dependencies' | 'devDependencies', Record<string, string>>>

async function manifestOf(folder: string): Promise<Manifest> {
  return JSON.parse(await readFile(join(folder, 'package.json'), 'utf8'))
}

async function bindingVersionOf(folder: string): Promise<string | undefined> {
  const { dependencies, devDependencies } = await manifestOf(folder)
  return dependencies?.[BINDING] ?? devDependencies?.[BINDING]
}

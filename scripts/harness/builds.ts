/** Prepares builds of Tavola: this checkout, and older commits. */
import { spawnSync } from 'node:child_process'
import { mkdtemp, rm, symlink } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'

const ROOT = fileURLToPath(new URL('../..', import.meta.url))

/** The commits of the earlier releases. Version 0.3 is the last with SQLite files. */
export const VERSION_0_1 = '58eddbf'
export const VERSION_0_2 = 'b98f5b0'
export const VERSION_0_3 = 'edcc1d84'
export const VERSION_0_4 = '6341913f'
export const VERSION_0_5 = 'dc4cf60c'
export const VERSION_0_6 = '5dc3deb6'
export const VERSION_0_7 = '93b55abf'

export const RELEASES = {
  '0.1': VERSION_0_1,
  '0.2': VERSION_0_2,
  '0.3': VERSION_0_3,
  '0.4': VERSION_0_4,
  '0.5': VERSION_0_5,
  '0.6': VERSION_0_6,
  '0.7': VERSION_0_7,
}

/** CI upgrades a cluster, the chart and a data folder from this release. */
export const LAST_RELEASE = { version: '0.7.0', commit: VERSION_0_7 }

/** A build has the path of its `bin/tavola.js`. */
export type Build = { main: string; remove(): Promise<void> }

export const own: Build = { main: join(ROOT, 'bin', 'tavola.js'), remove: async () => {} }

/** Extracts a commit's program from the history, and the files in `more`. */
export async function ofCommit(commit: string, more: string[] = []): Promise<Build> {
  const path = await mkdtemp(join(tmpdir(), 'tavola-build-'))
  const archive = `git -C '${ROOT}' archive '${commit}' server bin package.json ${more.join(' ')} | tar -x -C '${path}'`
  const { status, stderr } = spawnSync('bash', ['-o', 'pipefail', '-c', archive], { encoding: 'utf8' })
  if (status !== 0) throw new Error(`The git history lacks ${commit}. Try "git fetch --unshallow". ${stderr}`)
  await symlink(join(ROOT, 'node_modules'), join(path, 'node_modules'))
  return { main: join(path, 'bin', 'tavola.js'), remove: () => rm(path, { recursive: true, force: true }) }
}

/** Reads the values of command-line options. */
import { existsSync, rmSync } from 'node:fs'
import { dirname } from 'node:path'
import { ofCommit } from '../scripts/harness/builds.ts'

/** Returns the choices that a comma-separated list names, or all of them. */
export function choose<T>(flag: string, list: string | undefined, choices: Map<string, T>): T[] {
  const names = list?.split(',') ?? [...choices.keys()]
  if (!names.every(name => choices.has(name))) throw new Error(`${flag} takes ${[...choices.keys()].join(', ')}`)
  return names.map(name => choices.get(name)!)
}

export function atLeast(flag: string, text: string, least: number): number {
  if (!(Number(text) >= least)) throw new Error(`${flag} takes a number of at least ${least}`)
  return Number(text)
}

/** Returns the folder of a checkout. A text that names no folder is a commit, which is extracted for this run. */
export async function checkoutOf(folderOrCommit: string): Promise<string> {
  if (existsSync(folderOrCommit)) return folderOrCommit
  const folder = dirname(dirname((await ofCommit(folderOrCommit)).main))
  process.once('exit', () => rmSync(folder, { recursive: true, force: true }))
  return folder
}

/** Remembers on which commit each part has passed. One file per part lets several machines combine their results. */
import { execFileSync } from 'node:child_process'
import { existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'

const FOLDER = '.release-check'

export type Pass = { commit: string; seconds: number }

const pathOf = (part: string) => join(FOLDER, `${part}.json`)
const git = (...args: string[]) => execFileSync('git', args, { encoding: 'utf8' }).trim()

/** Returns the commit of the checkout, or undefined if the files differ from it. */
export function currentCommit(): string | undefined {
  return git('status', '--porcelain') === '' ? git('rev-parse', 'HEAD') : undefined
}

export function lastPass(part: string): Pass | undefined {
  return existsSync(pathOf(part)) ? JSON.parse(readFileSync(pathOf(part), 'utf8')) : undefined
}

export function recordPass(part: string, pass: Pass): void {
  mkdirSync(FOLDER, { recursive: true })
  writeFileSync(pathOf(part), JSON.stringify(pass))
}

export function forgetPass(part: string): void {
  rmSync(pathOf(part), { force: true })
}

/**
 * Runs test files in groups, each of which shares one process. Usage: run.ts PATTERN... [OPTIONS OF AVA]
 * With options that select tests, such as `--match`, each file gets its own process.
 */
import { globSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join, relative } from 'node:path'
import { launch } from '../../scripts/process.ts'
import { groupsOf } from './grouping.ts'

const AVA = join(import.meta.dirname, '../node_modules/.bin/ava')
const GROUP_OPTION = /^--(concurrency=|timeout=|fail-fast$)/
/** The groups keep all cores busy, so fewer collections on one thread cost the least. */
const NODE_ARGUMENTS = ['--min-semi-space-size=32', '--single-threaded-gc']

const urlOf = (path: string) => JSON.stringify(import.meta.resolve(path))

function filesOf(pattern: string): string[] {
  const files = globSync(pattern).filter(file => file.endsWith('.test.ts'))
  if (files.length === 0) throw new Error(`No test file matches ${pattern}.`)
  return files.sort()
}

/** Writes one file for each group, and returns the path of a configuration that runs them in order. */
function writeGroups(groups: string[][]): string {
  const folder = mkdtempSync(join(tmpdir(), 'tavola-groups-'))
  process.on('exit', () => rmSync(folder, { recursive: true }))
  for (const [i, files] of groups.entries())
    writeFileSync(
      join(folder, `group-${i + 1}.mjs`),
      `import { runGroup } from ${urlOf('./group.ts')}\nrunGroup(${JSON.stringify(files)})`,
    )
  const path = join(folder, 'ava.config.mjs')
  const changes = {
    extensions: ['mjs'],
    files: [relative('.', join(folder, 'group-*.mjs'))],
    require: [],
    nodeArguments: NODE_ARGUMENTS,
  }
  writeFileSync(
    path,
    `import base from ${urlOf('../../ava.config.js')}\nexport default { ...base, ...${JSON.stringify(changes)} }`,
  )
  return path
}

function avaArguments(args: string[]): string[] {
  const options = args.filter(word => word.startsWith('-'))
  if (!options.every(option => GROUP_OPTION.test(option))) return args
  const files = new Set(args.filter(word => !options.includes(word)).flatMap(filesOf))
  return [`--config=${writeGroups(groupsOf([...files]))}`, ...options]
}

const { code } = await launch([process.execPath, AVA, ...avaArguments(process.argv.slice(2))], { stdio: 'inherit' })
  .exit
process.exitCode = code ?? 1

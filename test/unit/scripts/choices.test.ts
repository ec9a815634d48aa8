/** `npm run bench`, `campaign` and `suite` run the named choice, or list their choices. */

import { existsSync, globSync, readFileSync } from 'node:fs'
import { writeFile } from 'node:fs/promises'
import { join, matchesGlob } from 'node:path'
import { fileURLToPath } from 'node:url'
import test, { type ExecutionContext } from 'ava'
import { parse } from 'yaml'
import { BENCHMARKS } from '../../../scripts/choices/benchmarks.ts'
import { CAMPAIGNS } from '../../../scripts/choices/campaigns.ts'
import { OWN_FILES } from '../../../scripts/choices/own-files.ts'
import { LONG_SUITES, MAIN_SUITES, SUITES, SUITES_BY_HAND } from '../../../scripts/choices/suites.ts'
import { run } from '../../../scripts/process.ts'
import { CAMPAIGNS_BY_HAND } from '../../../scripts/release-check/long-runs.ts'
import { CI_PARTS, LONG_PARTS, PARTS } from '../../../scripts/release-check/parts.ts'
import { PLANS } from '../../../scripts/suites/plans.ts'
import { ROLLBACKS } from '../../campaigns/disasters/rollbacks.ts'
import { FAULT_KINDS, FAULTS } from '../../campaigns/faults/faults.ts'
import { BUGS } from '../../campaigns/faults/planted.ts'
import { tempFolder } from '../../helpers/temp.ts'

const pathOf = (relative: string) => fileURLToPath(new URL(`../../../${relative}`, import.meta.url))

const partsOf = (name: string): string[] => PLANS[name]?.flat().flatMap(partsOf) ?? [name]

/** Runs a script with programs that print their arguments, one per line, and exit with 7. */
async function dryRun(t: ExecutionContext, ...args: string[]) {
  const PATH = await tempFolder(t)
  for (const name of ['node', 'npm'])
    await writeFile(join(PATH, name), `#!/bin/sh\nprintf '%s\\n' "$@"\nexit 7\n`, { mode: 0o755 })
  return run(process.execPath, [pathOf('scripts/choices/run.ts'), ...args], { PATH })
}

test('a choice gets the options unchanged, and sets the exit code', async t => {
  const { code, stdout } = await dryRun(t, 'suite', 'local', '--match', "a 'b' $c*")
  t.regex(stdout, /^run\nava:groups\n--\n(.*\n)*test\/unit\/\*\*\n(.*\n)*--match\na 'b' \$c\*\n$/)
  t.is(code, 7)
})

test('bench without a name compares implementations', async t => {
  t.is((await dryRun(t, 'bench')).stdout, 'bench/run.ts\n')
  const { stdout, stderr } = await dryRun(t, 'bench', '--rounds', '1')
  t.is(stdout, 'bench/run.ts\n--rounds\n1\n')
  t.regex(stderr, /--list/)
})

test('a missing or unknown name is an error that lists the choices', async t => {
  for (const [args, choice] of [
    [['suite'], /\n {2}roles /],
    [['campaign', 'constructor'], /"constructor" is unknown.*\n {2}crash /s],
    [['bench', 'dsik'], /\n {2}disk /],
  ] as const) {
    const { code, stderr } = await dryRun(t, ...args)
    t.is(code, 2)
    t.regex(stderr, choice)
  }
})

test('--list shows the choices', async t => {
  const { code, stdout } = await dryRun(t, 'bench', '--list')
  t.is(code, 0)
  for (const name of Object.keys(BENCHMARKS)) t.true(stdout.includes(`\n  ${name} `), name)
})

test('the files that the choices name exist', t => {
  const words = [BENCHMARKS, CAMPAIGNS, SUITES].flatMap(Object.values).flatMap(([command]) => command.split(' '))
  const missing = words.filter(word => word.endsWith('.ts') && !existsSync(pathOf(word)))
  t.deepEqual(missing, [])
})

test('each conditional suite is a part of CI, and its own files exist', t => {
  for (const [suite, paths] of Object.entries(OWN_FILES)) {
    t.true(suite in CI_PARTS, suite)
    for (const path of paths) t.notDeepEqual(globSync(pathOf(path.replace(':!', ''))), [], path)
  }
})

test('no name means two different runs', t => {
  const names = [BENCHMARKS, CAMPAIGNS, SUITES].flatMap(Object.keys)
  t.deepEqual(
    names.filter((name, i) => names.indexOf(name) < i),
    [],
  )
})

test('CI runs every test file outside test/long, and a long suite runs each of the others', t => {
  const patternsOf = (names: string[]) => names.flatMap(name => SUITES[name]?.[0].match(/test\/[^ ']+/g) ?? [])
  const inCi = patternsOf(['test', 'ci'].flatMap(partsOf))
  const oldest = readFileSync(pathOf('scripts/kubernetes/oldest.ts'), 'utf8').match(/test\/long\/[^']+/g) ?? []
  const long = [...patternsOf([...Object.keys(LONG_SUITES), ...SUITES_BY_HAND].flatMap(partsOf)), ...oldest]
  for (const file of globSync('test/**/*.test.ts', { cwd: pathOf(''), exclude: ['test/node_modules'] }))
    t.true(
      (file.startsWith('test/long/') ? long : inCi).some(pattern => matchesGlob(file, pattern)),
      file,
    )
})

test('the release check has all suites, campaigns, kinds of faults, rollbacks and injected bugs', t => {
  const commands = Object.values(PARTS)
  const after = (words: string) =>
    new Set(commands.flatMap(command => command.split(`${words} `)[1]?.split(' ')[0]?.split(',') ?? []))
  for (const [words, choices] of Object.entries({
    'suite --': { ...MAIN_SUITES, ...LONG_SUITES },
    '--rollbacks --only': ROLLBACKS,
    '--plant': BUGS,
  }))
    t.deepEqual([...after(words)].sort(), Object.keys(choices).sort(), words)
  t.deepEqual([...after('campaign --'), ...CAMPAIGNS_BY_HAND].sort(), Object.keys(CAMPAIGNS).sort())
  // All faults run that can lose data, and some of the gray ones.
  t.deepEqual([...after('faults --kinds'), 'gray'].sort(), Object.keys(FAULT_KINDS).sort())
  const named = [...after('faults --faults')]
  t.true(named.every(fault => fault in FAULTS) && named.some(fault => fault in FAULT_KINDS.gray))
  t.is(commands.length, Object.keys(CI_PARTS).length + Object.keys(LONG_PARTS).length)
})

test('CI and the workflows run the parts of the release check', t => {
  const jobsOf = (name: string) => parse(readFileSync(pathOf(`.github/workflows/${name}.yaml`), 'utf8')).jobs
  t.deepEqual(['test', 'ci'].flatMap(partsOf).sort(), Object.keys(CI_PARTS).flatMap(partsOf).sort())
  t.deepEqual([jobsOf('test').parts.with, jobsOf('campaigns').parts.with], [{ parts: 'ci' }, { parts: 'long' }])
  t.deepEqual(jobsOf('release').release.needs, ['test', 'campaigns'])
})

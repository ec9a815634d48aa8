/** The runner of `npm test` and CI, on a small project whose suites are real AVA runs. */
import { mkdir, readFile, symlink, writeFile } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { fileURLToPath } from 'node:url'
import test, { type ExecutionContext } from 'ava'
import { OWN_FILES } from '../../scripts/choices/own-files.ts'
import { SUITES } from '../../scripts/choices/suites.ts'
import { launch, run } from '../../scripts/process.ts'
import { RECORD } from '../../scripts/release-check/digest.ts'
import { PLANS } from '../../scripts/suites/plans.ts'
import { tempFolder } from '../helpers/temp.ts'

const pathOf = (relative: string) => fileURLToPath(new URL(`../../${relative}`, import.meta.url))

const TESTS = `
  import test from 'ava'
  console.log('  slow.js took 61.0 s.')
  test('passes', t => t.is(1, 1))
  test('depends', t => t.falsy(process.env.FAILS))
  test.skip('is left out', t => t.fail())`

async function npmTest(t: ExecutionContext, check: string, env: NodeJS.ProcessEnv) {
  const folder = await tempFolder(t)
  const scripts = { check, suite: 'sh -c ava', test: `node ${pathOf('scripts/suites/run.ts')} test --quiet` }
  await writeFile(join(folder, 'package.json'), JSON.stringify({ type: 'module', scripts }))
  await writeFile(join(folder, 'test.js'), TESTS)
  await symlink(pathOf('test/node_modules'), join(folder, 'node_modules'))
  const { code, stdout } = await run('npm', ['--prefix', folder, 'test'], { ...process.env, ...env })
  return {
    code,
    stdout,
    ending: stdout.slice(stdout.indexOf('Suites:')),
  }
}

test('the last lines name failures and skips, and have the totals of all runs', async t => {
  const TAVOLA_RESULTS = join(await tempFolder(t), 'results')
  await writeFile(TAVOLA_RESULTS, '')
  const first = await npmTest(t, 'true', { TAVOLA_RESULTS })
  t.is(first.code, 0)
  t.notRegex(first.stdout, /passes/)
  t.regex(first.stdout, /Slowest files:\n +local +1 min 01 s {2}slow\.js\n/)
  t.regex(first.ending, /local +ok +\d+ min \d\d s {2}2 passed, 0 failed, 1 skipped\n/)
  t.regex(
    first.ending,
    /\n {2}local: is left out\n\nThe suites took \d+ min \d\d s.*\n2 passed, 0 failed, 1 skipped\n$/,
  )

  const { code, stdout, ending } = await npmTest(t, 'echo "the" cause; false', { TAVOLA_RESULTS, FAILS: '1' })
  t.is(code, 1)
  t.regex(ending, /check +FAILED.*\n +local +FAILED.*1 passed/)
  t.regex(ending, /Failed:\n {2}check\n {2}local: depends/)
  t.regex(stdout, /check ended with these lines:\n(.*\n)* {2}\| the cause\n/)
  t.regex(stdout, /local ended with these lines:\n(.*\n)* {2}\| +Value is not falsy/)
  t.regex(ending, /\n3 passed, 2 failed, 2 skipped\n$/)
})

test('CI leaves out a suite only while its files are those of its last pass', async t => {
  const cwd = await tempFolder(t)
  const write = async (path: string, text: string): Promise<void> => {
    await mkdir(dirname(join(cwd, path)), { recursive: true })
    await writeFile(join(cwd, path), text, { mode: 0o755 })
  }
  const sh = async (script: string): Promise<string> => {
    const env = { ...process.env, PATH: `${cwd}:${process.env.PATH}`, GIT_CEILING_DIRECTORIES: dirname(cwd) }
    const { exit, stdout, stderr } = launch(['sh', '-c', script], { cwd, env })
    t.is((await exit).code, 0, stderr())
    return stdout()
  }
  /** Returns the conditional suites that did not run, and checks that the summary names exactly those. */
  const leftOut = async (): Promise<string[]> => {
    const output = await sh(`TAVOLA_TEST_SEED=17 node ${pathOf('scripts/suites/run.ts')} ci`)
    const missing = Object.keys(OWN_FILES).filter(suite => !output.includes(`ran run suite -- ${suite}\n`))
    t.deepEqual(/Left out.*\n((?: {2}.*\n)*)/.exec(output)?.[1]?.match(/\S+/g) ?? [], missing)
    t.regex(output, /\n {2}killed-release +ok +\d+ min \d\d s.*TAVOLA_TEST_SEED=17 /s)
    return missing
  }
  await write('npm', '#!/bin/sh\necho "ran $*"\n')
  await write('scripts/fetch', '')
  await write('helm/values.yaml', 'old')
  await write(RECORD, '{}')
  await sh('git init -q')
  t.deepEqual(await leftOut(), [], 'no suite has passed')
  t.deepEqual(await leftOut(), Object.keys(OWN_FILES), 'CI has recorded its passes')
  await sh(`: >.git/results && TAVOLA_RESULTS=.git/results node ${pathOf('scripts/suites/run.ts')} ci`)
  t.regex(await sh(`node ${pathOf('scripts/release-check/run.ts')} --list`), /^cluster .*\(passed on [\d-]+\)$/m)
  await write(RECORD, '{}')
  await sh(`node ${pathOf('scripts/release-check/run.ts')} chart console`)
  await write('server/other.ts', '')
  t.deepEqual(await leftOut(), ['console', 'chart'])
  await write('helm/values.yaml', 'new')
  t.deepEqual(
    await leftOut(),
    Object.keys(OWN_FILES).filter(suite => suite !== 'chart'),
  )
  await sh('mv .git no-git')
  t.deepEqual(await leftOut(), [], 'the files cannot be listed')
  await sh('mv no-git .git')
  await write(RECORD, '<<<<<<<')
  t.deepEqual(await leftOut(), [], 'the record cannot be read')
})

test('every planned suite is a plan, a script or a choice of `npm run suite`', async t => {
  const { scripts } = JSON.parse(await readFile(pathOf('package.json'), 'utf8'))
  for (const suite of Object.values(PLANS).flat(2)) t.truthy(PLANS[suite] ?? SUITES[suite] ?? scripts[suite], suite)
})

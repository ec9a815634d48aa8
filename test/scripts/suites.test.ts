/** The runner of `npm test` and CI, on a small project whose suites are real AVA runs. */
import { readFile, symlink, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import test, { type ExecutionContext } from 'ava'
import { SUITES } from '../../scripts/choices/suites.ts'
import { run } from '../../scripts/process.ts'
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
    summary: stdout.slice(stdout.indexOf('The suites took')),
    ending: stdout.slice(stdout.indexOf('Suites:')),
  }
}

test('the last lines name failures and skips, and have the totals of all runs', async t => {
  const TAVOLA_RESULTS = join(await tempFolder(t), 'results')
  await writeFile(TAVOLA_RESULTS, '')
  const first = await npmTest(t, 'true', { TAVOLA_RESULTS })
  t.is(first.code, 0)
  t.notRegex(first.stdout, /passes/)
  t.regex(first.summary, /Slowest files:\n +local +1 min 01 s {2}slow\.js\n/)
  t.regex(first.ending, /local +ok +\d+ min \d\d s {2}2 passed, 0 failed, 1 skipped\n/)
  t.regex(first.ending, /\n {2}local: is left out\n\n2 passed, 0 failed, 1 skipped\n$/)

  const { code, summary, ending } = await npmTest(t, 'echo "the" cause; false', { TAVOLA_RESULTS, FAILS: '1' })
  t.is(code, 1)
  t.regex(ending, /check +FAILED.*\n +local +FAILED.*1 passed/)
  t.regex(ending, /Failed:\n {2}check\n {2}local: depends/)
  t.regex(summary, /check ended with these lines:\n(.*\n)* {2}\| the cause\n/)
  t.regex(summary, /local ended with these lines:\n(.*\n)* {2}\| +Value is not falsy/)
  t.regex(ending, /\n3 passed, 2 failed, 2 skipped\n$/)
})

test('every planned suite is a plan, a script or a choice of `npm run suite`', async t => {
  const { scripts } = JSON.parse(await readFile(pathOf('package.json'), 'utf8'))
  for (const suite of Object.values(PLANS).flat(2)) t.truthy(PLANS[suite] ?? SUITES[suite] ?? scripts[suite], suite)
})

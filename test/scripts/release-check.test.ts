/** `npm run release-check` and `scripts/release`, in a repository whose parts only print their arguments. */

import { cp, mkdir, readFile, writeFile } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import test, { type ExecutionContext } from 'ava'
import { launch } from '../../scripts/process.ts'
import { runWithin } from '../../scripts/release-check/deadline.ts'
import { RECORD } from '../../scripts/release-check/digest.ts'
import { PARTS } from '../../scripts/release-check/parts.ts'
import type { Failure, Pass } from '../../scripts/release-check/records.ts'
import { tempFolder } from '../helpers/temp.ts'

const SCRIPTS = join(import.meta.dirname, '../../scripts')
const CHECK = `node '${SCRIPTS}/release-check/run.ts'`
const COMMIT = 'git add . && git -c user.name=test -c user.email=test@example.com commit -qm change'

async function repository(t: ExecutionContext) {
  const cwd = await tempFolder(t)
  const sh = async (script: string) => {
    const { exit, stdout, stderr } = launch(['sh', '-c', script], { cwd })
    return { code: (await exit).code, output: stdout() + stderr() }
  }
  await cp(join(SCRIPTS, 'release'), join(cwd, 'scripts/release'))
  await mkdir(dirname(join(cwd, RECORD)))
  const files = {
    [RECORD]: '{}',
    'package.json': JSON.stringify({ version: '1.0.0', scripts: { 'release-check': CHECK } }),
    'scripts/fetch': '',
    npm: '#!/bin/sh\necho "ran $*"\n[ "$*" != "$FAILS" ]\n',
    docker: '#!/bin/sh\necho published\n',
  }
  for (const [name, text] of Object.entries(files)) await writeFile(join(cwd, name), text, { mode: 0o755 })
  t.like(await sh(`mkdir bin && mv docker bin && git init -q && ${COMMIT}`), { code: 0 })
  return {
    sh,
    write: (name: string, value: object) => writeFile(join(cwd, name), JSON.stringify(value)),
    check: (args = '', fails = '') => sh(`FAILS='${fails}' PATH="$PWD:$PATH" ${CHECK} ${args}`),
    release: () => sh('PATH="$PWD/bin:$PATH" scripts/release registry.example image'),
  }
}

const ranIn = ({ output }: { output: string }): string[] => output.match(/(?<=^ran run ).*/gm) ?? []

test('a release needs a pass of every part on its files, and only failed parts are repeated', async t => {
  const { sh, check, release } = await repository(t)
  const first = await check('', `run ${PARTS.space}`)
  t.is(first.code, 1)
  t.deepEqual(ranIn(first), Object.values(PARTS))
  const refused = await release()
  t.is(refused.code, 1)
  t.regex(refused.output, /^These parts have not passed on these files: space\./)
  t.notRegex(refused.output, /published/)

  t.deepEqual(ranIn(await check()), [PARTS.space])
  t.regex((await release()).output, /published/)

  await sh('touch page.md')
  t.regex((await check('--verify')).output, /uncommitted changes/)
  await sh(COMMIT)
  t.like(await check('--verify'), { code: 0 }, 'a commit of Markdown and of the record voids no pass')

  t.is((await check('test', 'run test')).code, 1)
  t.regex((await check('--verify')).output, /on these files: test\./)

  await sh(`touch change && ${COMMIT}`)
  t.regex((await check('--verify')).output, /on these files: test, simulation, /)
})

test('a pass does not count if files change meanwhile, and an earlier failure stays', async t => {
  const { sh, check } = await repository(t)
  await check('test', 'run test')
  await sh('echo "echo x >>changed" >>npm')
  const { output } = await check('test')
  t.regex(output, /passed, but does not count/)
  t.regex(output, /failed when they last ran: test\./)
  t.regex((await check('--list')).output, /^test .*\(failed on [\d-]+\)$/m)
  t.like(await check('constructor'), { code: 2 })
})

test('--oldest runs the oldest parts that fit, and names those that never do', async t => {
  const { check, write } = await repository(t)
  const passOf = (year: number, seconds: number): Pass => ({ files: 'old', date: `${year}-01-01T00:00:00Z`, seconds })
  const others = Object.fromEntries(Object.keys(PARTS).map(part => [part, passOf(2020, 1200)]))
  await write(RECORD, { ...others, fuzz: passOf(2002, 1), space: passOf(2001, 1), logs: passOf(2000, 1500) })
  const minutes = (Object.keys(PARTS).length - 3) * 20 + 26
  t.regex((await check('--list')).output, new RegExp(`parts take ${Math.floor(minutes / 60)} h ${minutes % 60} min`))
  const result = await check('--oldest 10')
  t.deepEqual(ranIn(result), [PARTS.space, PARTS.fuzz])
  t.regex(result.output, /never fit into this time: .*logs.* with --oldest 25\./)
  for (const minutes of ['', '0', 'many']) t.like(await check(`--oldest ${minutes}`), { code: 2 })
})

test('merged records have one sorted line for each part, with its latest run', async t => {
  const { sh, check, write } = await repository(t)
  const pass = { files: 'f', date: '2020-01-02T00:00:00Z', seconds: 1 }
  const failure = (day: number): Failure => ({ failed: true, date: `2020-01-0${day}T00:00:00Z` })
  await write(RECORD, { test: pass, space: pass })
  await write('other.json', { test: failure(1), space: failure(3), fuzz: pass })
  t.like(await check('--merge other.json'), { code: 0 })
  const lines = Object.entries({ fuzz: pass, space: failure(3), test: pass }).map(
    ([part, run]) => `  "${part}": ${JSON.stringify(run)}`,
  )
  t.is((await sh(`cat ${RECORD}`)).output, `{\n${lines.join(',\n')}\n}\n`)
})

test('a digest follows the names, contents and modes of the files under its paths, and needs no history', async t => {
  const { sh } = await repository(t)
  const print = `import('${SCRIPTS}/release-check/records.ts').then(m => console.log(m.digestOf(['scripts'])))`
  const digestAfter = async (change: string): Promise<string> => (await sh(`${change} && node -e "${print}"`)).output
  const first = await digestAfter('true')
  t.regex(first, /^[0-9a-f]{16}\n$/)
  t.is(await digestAfter('touch outside scripts/page.md && rm -rf .git && git init -q'), first)
  const changes = ['echo x >scripts/fetch', 'chmod -x scripts/fetch', 'git add . && mv scripts/fetch scripts/get']
  const digests = new Set([first])
  for (const change of changes) digests.add(await digestAfter(change))
  t.is(digests.size, changes.length + 1)
  for (const digest of digests) t.regex(digest, /^[0-9a-f]{16}\n$/)
})

test('a part that exceeds its time is ended with its descendants', async t => {
  const file = join(await tempFolder(t), 'ended')
  const script = `(trap 'echo ended >${file}; exit' TERM; sleep 600 & wait) & wait`
  t.is(await runWithin(['sh', '-c', script], 3000), 'timed out')
  t.is(await readFile(file, 'utf8'), 'ended\n')
})

/** `npm run release-check` and `scripts/release`, in a repository whose parts only print their arguments. */
import { cp, readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import test, { type ExecutionContext } from 'ava'
import { launch } from '../../scripts/process.ts'
import { runWithin } from '../../scripts/release-check/deadline.ts'
import { PARTS } from '../../scripts/release-check/parts.ts'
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
  const files = {
    '.gitignore': '.release-check\n',
    'package.json': JSON.stringify({ version: '1.0.0', scripts: { 'release-check': CHECK } }),
    'scripts/fetch': '',
    npm: '#!/bin/sh\necho "ran $*"\n[ "$*" != "$FAILS" ]\n',
    docker: '#!/bin/sh\necho published\n',
  }
  for (const [name, text] of Object.entries(files)) await writeFile(join(cwd, name), text, { mode: 0o755 })
  t.like(await sh(`mkdir bin && mv docker bin && git init -q && ${COMMIT}`), { code: 0 })
  return {
    sh,
    check: (args = '', fails = '') => sh(`FAILS='${fails}' PATH="$PWD:$PATH" ${CHECK} ${args}`),
    release: () => sh('PATH="$PWD/bin:$PATH" scripts/release registry.example image'),
  }
}

test('a release needs a pass of every part on its commit, and only failed parts are repeated', async t => {
  const { sh, check, release } = await repository(t)
  const first = await check('', 'run campaign -- crash')
  t.is(first.code, 1)
  t.is(first.output.match(/^ran /gm)?.length, Object.keys(PARTS).length)
  const refused = await release()
  t.is(refused.code, 1)
  t.regex(refused.output, /^These parts have not passed on this commit: crash\./)
  t.notRegex(refused.output, /published/)

  t.deepEqual((await check()).output.match(/^ran .*/gm), ['ran run campaign -- crash'])
  t.regex((await release()).output, /published/)

  t.is((await check('test', 'run test')).code, 1)
  t.regex((await check('--verify')).output, /on this commit: test\./)

  await sh(`touch change && ${COMMIT}`)
  t.regex((await check('--verify')).output, /on this commit: test, program, /)
})

test('a pass with uncommitted changes does not count', async t => {
  const { sh, check } = await repository(t)
  await sh('touch change')
  t.regex((await check('test')).output, /passed, but does not count/)
  t.notRegex((await check('--list')).output, /passed/)
  t.like(await check('--verify'), { code: 1 })
  t.like(await check('constructor'), { code: 2 })
})

test('a part that exceeds its time is ended with its descendants', async t => {
  const file = join(await tempFolder(t), 'ended')
  const script = `(trap 'echo ended >${file}; exit' TERM; sleep 600 & wait) & wait`
  t.is(await runWithin(['sh', '-c', script], 3000), 'timed out')
  t.is(await readFile(file, 'utf8'), 'ended\n')
})

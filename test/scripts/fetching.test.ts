/** Builds and installations on a busy machine. */
import { chmod, copyFile, readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import test, { type ExecutionContext } from 'ava'
import { run as build } from '../../scripts/cache.ts'
import { run } from '../../scripts/process.ts'
import { tempFolder } from '../helpers/temp.ts'

test('a build may take longer than the limit while it prints progress', async t => {
  const script = 'for i in $(seq 50); do echo $i; sleep 0.1; done'
  await t.notThrowsAsync(build('sh', ['-c', script], { silenceMs: 4000 }))
})

test('a silent build is stopped', async t => {
  await t.throwsAsync(build('sleep', ['600'], { silenceMs: 1000 }), { message: 'sleep made no progress for 1 seconds' })
})

test('a failed build reports its error rather than its progress', async t => {
  const script = 'echo errors; echo "main.go:1: undefined: x"; echo net/http; exit 1'
  await t.throwsAsync(build('sh', ['-c', script]), { message: 'sh failed: main.go:1: undefined: x' })
  await t.throwsAsync(build('no-such-compiler', []), { message: 'no-such-compiler is not installed' })
})

/** Installs the browser with an apt-get that prints `error` on the first two calls of each command. */
async function install(t: ExecutionContext, error: string) {
  const folder = await tempFolder(t)
  const programs = {
    id: 'echo 0',
    sleep: '',
    sh: 'exec /bin/sh "$@"',
    flock: 'shift; exec "$@"',
    'apt-get': `echo "$4" >>${folder}/calls
      if [ "$(/bin/grep -c "$4" ${folder}/calls)" -le 2 ]; then echo '${error}' >&2; exit 100; fi
      if [ "$4" = install ]; then /bin/cp ${folder}/id ${folder}/chromium; fi`,
  }
  for (const [name, script] of Object.entries(programs)) {
    await writeFile(join(folder, name), `#!/bin/sh\n${script}\n`)
    await chmod(join(folder, name), 0o755)
  }
  const script = join(folder, 'debian-tools')
  await copyFile(new URL('../../scripts/debian-tools', import.meta.url), script)
  const { code, stderr } = await run('/bin/sh', [script, 'browser'], { PATH: folder })
  return { code, stderr, calls: (await readFile(join(folder, 'calls'), 'utf8')).trim().split('\n') }
}

test('an installation waits while another process holds a lock of apt', async t => {
  const { code, calls } = await install(t, 'E: Could not get lock /var/lib/apt/lists/lock. It is held by process 7')
  t.deepEqual({ code, calls }, { code: 0, calls: ['update', 'update', 'update', 'install', 'install', 'install'] })
})

test('other errors of apt are reported at once', async t => {
  const { code, calls, stderr } = await install(t, 'E: Unable to locate package chromium')
  t.deepEqual({ code, calls }, { code: 1, calls: ['update', 'install'] })
  t.regex(stderr, /Unable to locate.*could not install them\.\n$/s)
})

/** The helpers on which other tests rely to fail. */
import test from 'ava'
import {
  allowTimeout,
  eventually,
  until,
  untilSuccess,
  waitFor,
  waitForSuccess,
} from '../../../scripts/harness/wait.ts'
import { launch, run } from '../../../scripts/process.ts'

const refuse = () => Promise.reject(new Error('refused'))

test('a wait throws at its limit, with the last result', async t => {
  await t.throwsAsync(
    until(() => 0, 10),
    { message: /^Timed out.*was 0$/ },
  )
  await t.throwsAsync(
    eventually(() => [1], [2], 10),
    { message: /returns \[ 2 \].*was \[ 1 \]$/ },
  )
  await t.throwsAsync(untilSuccess(refuse, 10), { message: /^Timed out.*was Error: refused/ })
  await t.throwsAsync(
    waitForSuccess('it is so', () => false, { limitMs: 10 }),
    { message: /until it is so/ },
  )
})

test('a wait returns the awaited value, and does not hide errors', async t => {
  let looks = 0
  t.is(await until(() => ++looks > 2 && looks), 3)
  await t.throwsAsync(until(refuse), { message: 'refused' })
})

test('a wait repeats only the chosen errors, and only a timeout can be allowed', async t => {
  const errors = ['busy', 'busy', 'wrong']
  const attempt = () => Promise.reject(new Error(errors.shift()))
  const retries = (error: unknown) => (error as Error).message === 'busy'
  await t.throwsAsync(waitForSuccess('it works', attempt, { pauseMs: 1, retries }).catch(allowTimeout), {
    message: 'wrong',
  })
  t.false(await waitFor('it is so', () => 0, Boolean, { limitMs: 10, pauseMs: 1 }).catch(allowTimeout))
})

test('children are killed with their parent, unless they end by themselves', async t => {
  const program = `import { launch } from '${import.meta.resolve('../../../scripts/process.ts')}'
    launch(['sleep', '600'], { stdio: 'inherit' })
    launch(['sh', '-c', 'read -r _; echo cleaned'], { stdio: ['pipe', 'inherit', 'inherit'], endsItself: true })
    process.exit()`
  // The output ends only when both children have ended.
  t.like(await run(process.execPath, ['--input-type=module', '--eval', program]), { code: 0, stdout: 'cleaned\n' })
})

test('a process that ends early or cannot start is an error', async t => {
  const { prints } = launch(['sh', '-c', 'echo the cause >&2; exit 3'])
  await t.throwsAsync(prints(/ready/), { message: /ended \(3\).*the cause/s })
  await t.throwsAsync(run('/no/such/program', []), { code: 'ENOENT' })
})

test('a process that ignores its signal is killed at the limit', async t => {
  const { prints, kill } = launch(['sh', '-c', 'trap "" TERM; echo ready; exec sleep 600'])
  await prints(/ready/)
  t.like(await kill('SIGTERM', 10), { signal: 'SIGKILL' })
})

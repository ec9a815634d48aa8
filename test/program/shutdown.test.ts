/** The start of a node. */
import { execFile } from 'node:child_process'
import { promisify } from 'node:util'
import test from 'ava'

const urlOf = (file: string) => JSON.stringify(new URL(`../../server/${file}`, import.meta.url))

test('a start that waits only for a timer is not cut short, and the process can end afterwards', async t => {
  const program = `
    import { sleep, systemClock } from ${urlOf('base/clock.ts')}
    import { Shutdown, shutdownOnError } from ${urlOf('base/async/shutdown.ts')}
    await shutdownOnError(new Shutdown(), () => sleep(systemClock, 200))
    console.log('started')`
  const { stdout } = await promisify(execFile)(process.execPath, ['--input-type=module', '--eval', program])
  t.is(stdout, 'started\n')
})

import { execFile } from 'node:child_process'
import { promisify } from 'node:util'
import test from 'ava'

const urlOf = (path: string) => JSON.stringify(new URL(`../../../server/${path}`, import.meta.url))

/** Each buffer lives for two more calls, in which small objects cause minor collections. It prints the peak in MiB. */
const PROGRAM = `
  import { Thread } from ${urlOf('base/thread.ts')}
  import { tuneCollector } from ${urlOf('main/cli/collector.ts')}
  tuneCollector()
  const thread = new Thread(() => {
    const recent = []
    return {
      read(call) {
        recent[call % 2] = Buffer.allocUnsafeSlow(4 * 2 ** 20)
        for (let i = 0; i < 3000; i++) recent[2] = Array(100)
        return process.memoryUsage().external / 2 ** 20
      },
    }
  })
  let peak = 0
  for (let call = 0; call < 100; call++) peak = Math.max(peak, await thread.call('read', call))
  process.stdout.write(String(peak))`

// The flags apply to a whole process, so the test starts one.
test('a thread with a small heap frees the buffers that have survived minor collections', async t => {
  const { stdout } = await promisify(execFile)(process.execPath, ['--input-type=module', '--eval', PROGRAM])
  t.log(`${Math.round(Number(stdout))} of 400 MiB remained at most`)
  t.true(Number(stdout) > 8 && Number(stdout) < 200)
})

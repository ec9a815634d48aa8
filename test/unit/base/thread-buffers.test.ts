import { execFile } from 'node:child_process'
import { promisify } from 'node:util'
import test from 'ava'
import { Thread } from '../../../server/base/threads/thread.ts'

const urlOf = (path: string) => JSON.stringify(new URL(`../../../server/${path}`, import.meta.url))

/** Each buffer lives for two more calls, in which small objects cause minor collections. It prints the peak in MiB. */
const programOf = (mibPerCall: number, msPerCall: number) => `
  import { Thread } from ${urlOf('base/threads/thread.ts')}
  import { tuneCollector } from ${urlOf('main/cli/collector.ts')}
  tuneCollector()
  const thread = new Thread(() => {
    const recent = []
    const before = process.memoryUsage().external
    return {
      read(call) {
        performance.now = () => call * ${msPerCall}
        recent[call % 2] = Buffer.allocUnsafeSlow(${mibPerCall} * 2 ** 20)
        for (let i = 0; i < 3000; i++) recent[2] = Array(100)
        return (process.memoryUsage().external - before) / 2 ** 20
      },
    }
  })
  let peak = 0
  for (let call = 0; call < 100; call++) peak = Math.max(peak, await thread.call('read', call))
  process.stdout.write(String(peak))`

/** The flags apply to a whole process, so each test starts one. */
async function peakOf(program: string) {
  const { stdout } = await promisify(execFile)(process.execPath, ['--input-type=module', '--eval', program])
  return Number(stdout)
}

test('a thread with a small heap frees the buffers that have survived minor collections', async t => {
  const peak = await peakOf(programOf(4, 0))
  t.true(peak > 8 && peak < 200, `${peak} of 400 MiB remained`)
})

test('a thread also frees buffers that accumulate slowly', async t => {
  const peak = await peakOf(programOf(1 / 8, 10_000))
  t.true(peak > 0.25 && peak < 5, `${peak} of 12.5 MiB remained`)
})

test('the ArrayBuffers in a result leave the thread', async t => {
  const thread = new Thread(() => {
    const [moved, copied] = [Uint8Array.of(1, 2).buffer, Uint8Array.of(3)]
    return { take: () => ({ moved, copied }), left: () => [moved.byteLength, copied.length] }
  })
  t.teardown(() => thread.close())
  t.deepEqual(await thread.call('take'), { moved: Uint8Array.of(1, 2).buffer, copied: Uint8Array.of(3) })
  t.deepEqual(await thread.call('left'), [0, 1])
})

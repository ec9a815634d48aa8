import { execFile } from 'node:child_process'
import { promisify } from 'node:util'
import test from 'ava'

const COLLECTOR = JSON.stringify(new URL('../../../server/main/cli/collector.ts', import.meta.url))

/** It keeps the objects of a burst and drops the later ones. It prints the MiB that those add to the old generation. */
const PROGRAM = `
  import { getHeapSpaceStatistics } from 'node:v8'
  import { disablePretenuring } from ${COLLECTOR}
  disablePretenuring()
  const requestOf = id => ({ id, parts: [id] })
  const oldBytes = () => getHeapSpaceStatistics().find(space => space.space_name === 'old_space').space_used_size
  globalThis.waiting = []
  for (let id = 0; id < 1e6; id++) waiting.push(requestOf(id))
  let [added, before] = [0, oldBytes()]
  for (let id = 0; id < 2e6; id++) {
    globalThis.current = requestOf(id)
    if (id % 10_000 > 0) continue
    const now = oldBytes()
    added += Math.max(0, now - before)
    before = now
  }
  process.stdout.write(String(added / 2 ** 20))`

test('short-lived objects stay out of the old generation after a burst', async t => {
  // V8 decides where to allocate only once the young generation has its full size.
  const flags = ['--max-semi-space-size=1', '--input-type=module', '--eval', PROGRAM]
  const { stdout } = await promisify(execFile)(process.execPath, flags)
  t.true(Number.parseFloat(stdout) < 20, `${stdout} of about 180 MiB reached it`)
})

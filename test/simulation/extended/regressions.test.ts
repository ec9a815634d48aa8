import test from 'ava'
import { readRegressions } from '../regressions.ts'
import { runSoon } from '../run.ts'

for (const [file, { story, script }] of readRegressions())
  test.serial(`regression: ${file}`, async t => {
    const { failures } = await runSoon(script)
    t.deepEqual(failures, [], story)
  })

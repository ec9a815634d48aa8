import { closeSync, openSync } from 'node:fs'
import test from 'ava'
import { spawnTavola } from '../../scripts/harness/process.ts'

test('the process continues if its log cannot be written', async t => {
  const errors = openSync('/dev/full', 'w')
  t.teardown(() => closeSync(errors))
  const tavola = await spawnTavola(['--in-memory', '--log-level', 'debug'], { errors })
  t.is((await fetch(`${tavola.endpoint}/healthz`)).status, 200)
  t.deepEqual(await tavola.kill(), { code: 0, signal: null })
})

/** `tavola bench` as a real process: its options, signals, TLS and output. */
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { ListTablesCommand } from '@aws-sdk/client-dynamodb'
import test from 'ava'
import { freePorts } from '../../scripts/cluster/ports.ts'
import { MAIN } from '../../scripts/cluster/tavola.ts'
import { spawnTavola } from '../../scripts/harness/process.ts'
import { eventually } from '../../scripts/harness/wait.ts'
import { launch, run } from '../../scripts/process.ts'
import type { Report } from '../../server/tools/bench/report.ts'
import { issue } from '../helpers/certificates.ts'
import { startTestNode } from '../helpers/node.ts'
import { tempFolder } from '../helpers/temp.ts'

const SMALL = ['--items', '100', '--rate', '50', '--warmup', '0']

/** This module ends the process with 99 before it looks up a name or opens a connection. */
const NO_CONNECTIONS =
  'data:text/javascript,import {Socket} from "node:net"; Socket.prototype.connect = () => process.exit(99)'

const offline = (...args: string[]) =>
  run(process.execPath, ['--import', NO_CONNECTIONS, MAIN, 'bench', ...args], { AWS_EC2_METADATA_DISABLED: 'true' })

test('AWS is refused before any connection', async t => {
  // A failure of this assertion ends the test, so no host of AWS is named unless connections are impossible.
  t.is((await offline('--api', `https://127.0.0.1:${await freePorts(1)}`)).code, 99)
  for (const more of [[], ['--clean-up', '--id', 'a']]) {
    const { code, stderr } = await offline('--api', 'https://dynamodb.eu-west-1.amazonaws.com', ...more)
    t.is(code, 1)
    t.regex(stderr, /costs money\. Add --aws/)
  }
})

test('bad options are explained before any connection', async t => {
  for (const [line, message] of [
    ['--mix get=1,scan=1', /must be like get=80,put=20/],
    ['--mix get=0', /must be above 0/],
    ['--rate 0', /from 1 to 100000/],
    ['--rate 5 --p99 5', /cannot be used with/],
    ['--items 10', /at least --connections \(64\)/],
    ['--clean-up', /needs the --id/],
  ] as const) {
    const { code, stderr } = await offline(...line.split(' '))
    t.is(code, 1, line)
    t.regex(stderr, message)
  }
})

test('after Ctrl-C, the command reports what it has measured and deletes its table', async t => {
  const node = await startTestNode({ inMemory: true })
  t.teardown(() => node.close())
  const db = node.client()
  const tables = async () => (await db.send(new ListTablesCommand())).TableNames!.length
  const bench = launch([process.execPath, MAIN, 'bench', '--api', node.endpoint, '--seconds', '600', ...SMALL])
  await bench.prints(/^1 +\d+ /m)
  t.is(await tables(), 1)
  bench.child.kill('SIGINT')
  t.is((await bench.exit).code, 130)
  t.regex(bench.stdout(), /None of the \d+ acknowledged writes was lost/)
  await eventually(tables, 0)
})

test('--json prints only the report of a signed run over TLS with a private CA', async t => {
  const folder = await tempFolder(t)
  const [{ ca, certificate, key }, port] = [await issue(folder, 'bench'), await freePorts(1)]
  const policy = { Version: '2012-10-17', Statement: [{ Effect: 'Allow', Action: 'dynamodb:*', Resource: '*' }] }
  const keys = join(folder, 'keys.json')
  await writeFile(keys, JSON.stringify({ accessKeys: [{ accessKeyId: 'team', secretAccessKey: 'secret', policy }] }))
  const https = [`--https-cert=${certificate}`, `--https-key=${key}`, `--https-port=${port}`]
  const server = await spawnTavola(['--in-memory', '--processes=1', `--credentials=${keys}`, ...https])
  t.teardown(async () => void (await server.kill()))
  const args = [MAIN, 'bench', '--api', `https://localhost:${port}`, '--seconds', '1', '--json', ...SMALL]
  const env = { AWS_ACCESS_KEY_ID: 'team', AWS_SECRET_ACCESS_KEY: 'secret' }

  const { code, stdout, stderr } = await run(process.execPath, [...args, '--api-ca', ca], env)
  t.deepEqual({ code, stderr }, { code: 0, stderr: '' })
  const report: Report = JSON.parse(stdout)
  t.like(report, { result: { rate: 50, total: { failed: 0, throttled: 0 } }, readBack: { lostWrites: 0 } })
  t.true(report.result!.total.succeeded > 0)
  t.regex((await run(process.execPath, args, env)).stderr, /Check the URL and the CA/)
})

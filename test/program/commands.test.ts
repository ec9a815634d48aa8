import { fileURLToPath } from 'node:url'
import test, { type ExecutionContext } from 'ava'
import { launch } from '../../scripts/process.ts'
import { keyOf, policyOf, SHOP, tableOf, writeCredentials } from '../api/access.ts'
import { create } from '../api/api.ts'
import { clientOf, RETRYING } from '../helpers/clients.ts'
import { startTestNode, type TestNodeOptions } from '../helpers/node.ts'
import { tempFolder } from '../helpers/temp.ts'

const MAIN = fileURLToPath(new URL('../../bin/tavola.js', import.meta.url))

/** Returns the output of a command that succeeds, and otherwise its exit code and error output. */
async function tavola(args: string[], variables: NodeJS.ProcessEnv = {}, input = ''): Promise<string> {
  const env = { NODE_COMPILE_CACHE: process.env.NODE_COMPILE_CACHE, ...variables }
  const { child, exit, stdout, stderr } = launch([process.execPath, MAIN, ...args], { env, stdio: 'pipe' })
  child.stdin!.end(input)
  const { code } = await exit
  return code === 0 ? stdout() : `${code} ${stderr()}`
}

/** Starts a process in which the key `shop` has a table with one item. */
async function start(t: ExecutionContext, options: TestNodeOptions = {}) {
  const { endpoint, close } = await startTestNode({ inMemory: true, ...options })
  t.teardown(close)
  const db = clientOf(endpoint, { credentials: keyOf('shop'), ...RETRYING })
  await create(db, tableOf('orders'))
  await db.putItem({ TableName: 'orders', Item: { pk: { S: 'private' } } })
  return (user: string | undefined, ...args: string[]) => {
    const key = user === undefined ? undefined : keyOf(user)
    const env = {
      TAVOLA_API: endpoint,
      AWS_ACCESS_KEY_ID: key?.accessKeyId,
      AWS_SECRET_ACCESS_KEY: key?.secretAccessKey,
    }
    return tavola(args, env, args[0] === 'sql' ? 'SELECT * FROM orders\n' : '')
  }
}

const ITEM = '{"pk":{"S":"private"}}\n'

test('status, sql, top and support work without etcd and without a key', async t => {
  const run = await start(t)
  t.regex(await run(undefined, 'status'), /^Healthy.*orders/s)
  t.is(await run(undefined, 'sql'), ITEM)
  t.regex(await run(undefined, 'top'), /^Largest tables\n.*\n +123456789012 +orders /m)
  const report = await run(undefined, 'support')
  t.like(JSON.parse(report), { tables: [{ name: 'orders' }] })
  t.notRegex(report, /private|"error":/)
})

test('with authentication, they can do what the key in the environment may do', async t => {
  const keys = {
    shop: {},
    nobody: { policy: policyOf({ Effect: 'Deny' }) },
    admin: { account: undefined, administrator: true },
  }
  const run = await start(t, { credentials: await writeCredentials(await tempFolder(t), keys) })
  t.regex(await run(undefined, 'status'), /^1 tavola: UnrecognizedClientException.*Set AWS_ACCESS_KEY_ID/s)
  t.regex(await run('admin', 'status'), /^Healthy/)
  t.regex(await run('admin', 'top'), new RegExp(`${SHOP} +orders`))
  t.is(await run('admin', 'sql', '--account', SHOP), ITEM)
  t.regex(await run('admin', 'sql', '--namespace', 'constructor'), /^1 .*has no account/)
  t.is(await run('shop', 'sql'), ITEM)
  const own = await run('shop', 'top')
  t.regex(own, new RegExp(`account ${SHOP} since`))
  t.notRegex(own, /Largest tables|private/)
  t.regex(await run('admin', 'top', '--account', SHOP, '--table', 'orders'), new RegExp(`account ${SHOP} since`))
  t.regex(await run('nobody', 'top'), /^1 tavola: AccessDeniedException.*--table/s)
})

test('a command ends quietly if nobody reads its output', async t => {
  const { endpoint, close } = await startTestNode({ inMemory: true })
  t.teardown(close)
  const { child, exit, stderr } = launch([process.execPath, MAIN, 'support', '--api', endpoint], { stdio: 'pipe' })
  child.stdout!.destroy()
  t.deepEqual([(await exit).code, stderr()], [0, ''])
})

test('drain still needs etcd', async t => {
  t.is(await tavola(['drain', 'a']), '1 error: --etcd must be given\n')
})

test('an unknown command gets a suggestion', async t => {
  t.regex(await tavola(['stauts', '--json']), /^1 error: unknown command 'stauts'\n\(Did you mean status\?\)/)
})

test('the help begins with the commands and the usual options, and --help-all has the others', async t => {
  const help = await tavola(['--help'])
  const [, , commands, usual] = help.split('\n\n')
  t.regex(commands!, /^Commands:\n.* status /s)
  t.regex(usual!, /^Usual options:\n {2}--port /)
  t.notRegex(help, /--split-bytes/)
  t.regex(await tavola(['--help-all']), /\nPartitions:\n.*--split-bytes/s)
  t.regex(await tavola(['help', 'status']), /^Usage: tavola status/)
  t.regex(await tavola(['copy', '--help-all']), /^Usage: tavola copy.*--deny-writes/s)
})

/** Builds the image in plain folders and runs it as a pod would. `npm run suite -- image` needs root on Linux. */

import { execFileSync, spawnSync } from 'node:child_process'
import { readdirSync } from 'node:fs'
import { join } from 'node:path'
import test from 'ava'
import { freePorts } from '../../scripts/cluster/ports.ts'
import { launch } from '../../scripts/process.ts'
import { clientOf, RETRYING } from '../helpers/clients.ts'
import { makeTempFolder } from '../helpers/temp.ts'
import { until } from '../helpers/wait.ts'
import { build, contained, entrypointOf, sizeOf, type User, whyNot } from '../image/roots.ts'

const TIMEOUT_MS = 900_000
const PORT = await freePorts(1)
/** The image's own user, and an arbitrary one in group 0 as OpenShift assigns it. */
const USERS: User[] = [
  { uid: 1000, gid: 1000 },
  { uid: 1_000_680_000, gid: 0 },
]

/** Loads every source file, to find dependencies that are missing from the image. */
const LOAD_ALL = `
  const { readdirSync } = await import('node:fs')
  const files = ['server', 'operator'].flatMap(folder =>
    readdirSync('/app/' + folder, { recursive: true }).map(name => '/app/' + folder + '/' + name))
    .filter(name => !name.includes('node_modules'))
  // The entry file of a worker cannot be loaded on the main thread.
  const modules = files.filter(name => name.endsWith('.ts') && !name.endsWith('-main.ts'))
  for (const name of modules) await import(name)
  console.log(modules.length)
`

const missing = whyNot()
if (missing) throw new Error(missing)

let folder: Awaited<ReturnType<typeof makeTempFolder>>
let root: string
const dataOf = ({ uid }: User) => join(folder.path, `data-${uid}`)

test.before(async t => {
  t.timeout(TIMEOUT_MS)
  folder = await makeTempFolder()
  root = await build(folder.path)
  // A new volume gets the owner and mode of the image's folder.
  for (const user of USERS) execFileSync('cp', ['-a', join(root, 'data'), dataOf(user)])
  const sizes = [
    'app/node_modules',
    'app/operator/node_modules',
    'app/server',
    'app/operator',
    'usr/local/bin/node',
  ].map(path => `${path} ${(sizeOf(root, path) / 1e6).toFixed(1)} MB`)
  t.log(sizes.join(', '))
})

test.after.always(() => folder?.remove())

const ran = (user: User, ...command: string[]) => {
  const [file, ...args] = contained(root, dataOf(user), user, command)
  return spawnSync(file!, args, { encoding: 'utf8', env: { PATH: process.env.PATH, NODE_ENV: 'production' } })
}
const node = '/usr/local/bin/node'

test('the image contains the program but no build or test tools', t => {
  t.deepEqual(readdirSync(join(root, 'app')).sort(), [
    ...['LICENSE', 'bin', 'console', 'node_modules', 'operator', 'package.json', 'server'],
  ])
  const packages = readdirSync(join(root, 'app/node_modules'))
  for (const name of ['typescript', 'ava', '@biomejs', 'node', 'fast-check']) t.false(packages.includes(name), name)
  t.deepEqual(readdirSync(join(root, 'usr/bin')), [], 'the played base has no tools: none is needed')
})

for (const user of USERS) {
  test.serial(`user ${user.uid}: every file loads with the installed packages`, t => {
    const { stdout, stderr } = ran(user, node, '--input-type=module', '-e', LOAD_ALL)
    t.true(Number(stdout) > 100, stderr)
  })

  test.serial(`user ${user.uid}: each role starts and names its required options`, t => {
    for (const role of ['server', 'storage', 'operator']) {
      const { status, stderr } = ran(user, ...entrypoint(), role)
      t.is(status, 1, role)
      t.regex(stderr, /--etcd.* must be given/)
    }
  })

  test.serial(`user ${user.uid}: the process is unprivileged and can write only to its data folder`, t => {
    const script = `
      const { writeFileSync } = require('node:fs')
      const tried = ['/app/x', '/etc/x', '/data/x'].map(path => {
        try { writeFileSync(path, ''); return 'written' } catch ({ code }) { return code }
      })
      console.log(JSON.stringify([process.getuid(), process.getgid(), ...tried]))`
    t.deepEqual(JSON.parse(ran(user, node, '-e', script).stdout), [user.uid, user.gid, 'EROFS', 'EROFS', 'written'])
  })

  test.serial(`user ${user.uid}: the server keeps its data and stops on a signal`, async t => {
    t.timeout(TIMEOUT_MS)
    const Item = { id: { S: 'one' } }
    for (const isFirst of [true, false]) {
      const db = clientOf(`http://127.0.0.1:${PORT}`, RETRYING)
      const command = contained(root, dataOf(user), user, [...entrypoint(), '--data-dir=/data', `--port=${PORT}`])
      const server = launch(command, { stdio: 'inherit', env: { PATH: process.env.PATH, NODE_ENV: 'production' } })
      try {
        const began = performance.now()
        await until(answers)
        t.log(`it serves after ${Math.round(performance.now() - began)} ms`)
        if (isFirst) {
          await db.createTable({
            TableName: 'Table',
            BillingMode: 'PAY_PER_REQUEST',
            AttributeDefinitions: [{ AttributeName: 'id', AttributeType: 'S' }],
            KeySchema: [{ AttributeName: 'id', KeyType: 'HASH' }],
          })
          await db.putItem({ TableName: 'Table', Item })
        }
        t.deepEqual((await db.getItem({ TableName: 'Table', Key: Item })).Item, Item)
      } finally {
        db.destroy()
        // As in a container, the first process receives the signals.
        const inside = spawnSync('pgrep', ['-P', String(server.pid)], { encoding: 'utf8' }).stdout.trim()
        process.kill(Number(inside), 'SIGTERM')
      }
      t.is((await server.exit).code, 0)
    }
  })
}

function entrypoint(): string[] {
  return entrypointOf().map(word => (word === 'node' ? '/usr/local/bin/node' : word))
}

async function answers(): Promise<boolean> {
  return fetch(`http://127.0.0.1:${PORT}/healthz`).then(
    ({ ok }) => ok,
    () => false,
  )
}

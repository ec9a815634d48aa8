/** Runs the example application beside a single process. The suite `application` runs it on Kubernetes. */
import { execFile } from 'node:child_process'
import { cp, symlink } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { promisify } from 'node:util'
import test from 'ava'
import { freePorts } from '../../scripts/cluster/ports.ts'
import { launch } from '../../scripts/process.ts'
import { EXAMPLE_PAGE, placeOrder } from '../helpers/example.ts'
import { CHECKOUT, examplesOf } from '../helpers/manual.ts'
import { tempFolder } from '../helpers/temp.ts'
import { toolEnvironment } from './tools.ts'

test('the example application confirms an order', async t => {
  const cwd = await tempFolder(t)
  for (const name of ['app.js', 'laptop.sh', 'package.json'])
    await cp(join(CHECKOUT, dirname(EXAMPLE_PAGE), name), join(cwd, name))
  await symlink(join(CHECKOUT, 'test/node_modules'), join(cwd, 'node_modules'))
  const port = await freePorts(2)
  const onOwnPorts = (script: string) => script.replaceAll(/\b800([01])\b/g, (_, offset) => `${port + Number(offset)}`)
  const env = { ...toolEnvironment(`http://127.0.0.1:${port}`), NODE: process.execPath, PORT: `${port + 1}` }

  const tavola = launch([process.execPath, join(CHECKOUT, 'bin/tavola.js'), `--port=${port}`], { cwd })
  t.teardown(async () => void (await tavola.kill()))
  await tavola.prints(/Tavola serves/)
  const variables = onOwnPorts(examplesOf('docs/README.md')[0]!.code)
  const start = examplesOf(EXAMPLE_PAGE)[0]!.code.replace('npm install && ', '').replace('node ', 'exec "$NODE" ')
  const application = launch(['sh', '-c', variables + start], { cwd, env })
  t.teardown(async () => void (await application.kill()))
  await application.prints(/Listening/)
  await placeOrder(t, async command => (await promisify(execFile)('sh', ['-c', onOwnPorts(command)], { env })).stdout)
})

/** Moves an installation to a release with another name. Run it with `npm run suite -- long-chart`. */
import { DynamoDB } from '@aws-sdk/client-dynamodb'
import test from 'ava'
import { Installation, KEYS, NAMESPACE, RELEASE, SERVICE, SMALL } from '../../chart/installation.ts'
import { Writer } from '../../chart/writer.ts'
import { startKubernetes } from '../../kubernetes/kubernetes.ts'

const TABLE = `${NAMESPACE}/kept`

test('a reinstall under another release name takes over the resources, the running pool and the data', async t => {
  const kubernetes = await startKubernetes({ networkPolicies: true })
  t.teardown(() => kubernetes.stop())
  const kubectl = async (line: string) => (await kubernetes.kubectl(line.split(' '))).stdout
  const tavola = new Installation(kubernetes)
  await tavola.createRestrictedNamespace()
  await tavola.helm(SMALL)
  await tavola.rolledOut()
  await tavola.apply('Table', TABLE, KEYS)
  await tavola.condition('Table', TABLE)
  const writer = new Writer(new DynamoDB(await tavola.clientConfig()), 'kept')
  await writer.during(() => writer.progress())

  const volumes = () => kubectl(`get pvc -n ${NAMESPACE} -o jsonpath={.items[*].metadata.uid}`)
  const before = await volumes()
  await kubernetes.helm(['uninstall', RELEASE, '--namespace', NAMESPACE, '--wait'])
  await tavola.condition('Table', TABLE, { status: 'False', reason: 'Uninstalled' })
  const renamed = new Installation(kubernetes, 'renamed')
  const values = [...SMALL, `fullnameOverride=${SERVICE}`]
  await t.throwsAsync(renamed.helm(values), { message: /invalid ownership metadata/ })
  await renamed.helm(values, ['--take-ownership'])
  await renamed.condition('Table', TABLE)
  await renamed.rolledOut()
  t.deepEqual((await writer.during(() => writer.progress())).lost, [])
  t.is(await volumes(), before)
  await t.notThrowsAsync(renamed.helm(values), 'later upgrades need no flag')
})

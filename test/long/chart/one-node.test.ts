/** Tests the chart's advice for a cluster with one node. Run it with `npm run suite -- long-chart`. */
import { join } from 'node:path'
import test from 'ava'
import { waitFor } from '../../../scripts/harness/wait.ts'
import { CHART } from '../../chart/chart.ts'
import { Installation, NAMESPACE } from '../../chart/installation.ts'
import { startKubernetes } from '../../kubernetes/kubernetes.ts'

const ONE_NODE = ['--values', join(CHART, 'values-one-node.yaml')]

let tavola: Installation
const kubectl = async (line: string) => (await tavola.kubernetes.kubectl(line.split(' '))).stdout

test.before(async () => {
  tavola = new Installation(await startKubernetes({ zones: 1 }))
})

test.after.always(() => tavola?.kubernetes.stop())

test.serial('the defaults are refused with too few zones, and each way out is accepted', async t => {
  await t.throwsAsync(tavola.helm([]), { message: /need 3 different values .* has 1\..*values-one-node\.yaml/ })
  t.is(await kubectl('get statefulsets --all-namespaces --output name'), '')
  await t.notThrowsAsync(tavola.helm([], [...ONE_NODE, '--dry-run=server']))
  await t.notThrowsAsync(tavola.helm(['nats.uniqueZones=false'], ['--dry-run=server']))
})

test.serial('the advice of the notes starts pods that wait for zones', async t => {
  const notes = await tavola.helm(['nats.uniqueZones=true', 'minZones=3'], ONE_NODE)
  await waitFor('four pods wait for a zone', async () => {
    const reasons = await kubectl(`get pods -n ${NAMESPACE} -o jsonpath={.items[*].status.conditions[*].message}`)
    return reasons.match(/topology spread constraints/g)?.length === 4
  })
  await tavola.helm(['nats.uniqueZones=false'], ['--reset-then-reuse-values'])
  await kubectl(/kubectl (.* delete pod .*)/.exec(notes)![1]!)
  await t.notThrowsAsync(tavola.rolledOut())
})

/** Tests on a real control plane that resources stored as v1alpha1 are rewritten, by the operator and by the manual. */
import { join } from 'node:path'
import test from 'ava'
import { KubeClient } from '../../../operator/kube/client.ts'
import { connect } from '../../../operator/kube/connection.ts'
import { migrateStoredVersions } from '../../../operator/migrations/stored-versions.ts'
import { VERSION_0_7 } from '../../../scripts/harness/builds.ts'
import { waitForSuccess } from '../../../scripts/harness/wait.ts'
import { systemClock } from '../../../server/base/clock.ts'
import { silent } from '../../../server/base/logger.ts'
import { CHART } from '../../chart/chart.ts'
import { Installation, KEYS } from '../../chart/installation.ts'
import { runShell } from '../../chart/plugin.ts'
import { extractRelease, type Release, storedVersions } from '../../chart/upgrades.ts'
import { examplesOf } from '../../helpers/manual.ts'
import { startKubernetes } from '../../kubernetes/kubernetes.ts'

let release: Release
let tavola: Installation

const kubectl = async (line: string) => (await tavola.kubernetes.kubectl(line.split(' '))).stdout
const define = (chart: string) => kubectl(`apply --server-side --force-conflicts -f ${join(chart, 'files/crds')}`)

/** Runs the migration until it ends or warns, and returns the warning's error. */
async function migrate(): Promise<Error | undefined> {
  const client = new KubeClient(await connect(tavola.kubernetes.kubeconfig))
  const warned = new AbortController()
  const logger = Object.assign(Object.create(silent), { warn: ({ err }: { err: Error }) => warned.abort(err) })
  await migrateStoredVersions({ client, clock: systemClock, logger }, warned.signal)
  return warned.signal.reason
}

const WAYS = {
  operator: migrate,
  manual: async () => {
    const { code } = examplesOf('docs/reference/resources.md').find(({ code }) => code.includes('storedVersions'))!
    await runShell(tavola, code)
  },
}

test.before(async () => {
  // This is the last version whose definitions store v1alpha1.
  release = await extractRelease(VERSION_0_7)
  tavola = new Installation(await startKubernetes({ zones: 1 }))
})

test.after.always(async () => {
  await tavola?.kubernetes.stop()
  await release?.remove()
})

for (const [name, rewrite] of Object.entries(WAYS))
  test.serial(`after the rewrite by the ${name}, resources are unchanged and do not need v1alpha1`, async t => {
    await define(release.chart)
    await kubectl('wait crd --all --for=condition=Established')
    await waitForSuccess('v1alpha1 is served', () => tavola.apply('Table', `default/${name}`, KEYS, 'v1alpha1'))
    t.regex((await migrate())!.message, /kubectl apply --server-side -f crds/)
    t.true((await storedVersions(tavola)).includes('v1alpha1'))
    const tables = () =>
      kubectl('get tables -o jsonpath={range.items[*]}{.metadata.uid}{.metadata.generation}{.spec}{end}')
    const before = await tables()

    await define(CHART)
    await waitForSuccess('v1alpha1 is deprecated', async () => {
      return (await tavola.kubernetes.kubectl(['get', 'tables.v1alpha1.tavola.dev'])).stderr.includes('deprecated')
    })
    t.is(await rewrite(), undefined)
    t.deepEqual(await storedVersions(tavola), ['v1beta1'])
    // Kubernetes cannot read an object that is stored in a version which its definition lacks.
    await kubectl('patch crd tables.tavola.dev --type=json -p [{"op":"remove","path":"/spec/versions/1"}]')
    await waitForSuccess('v1alpha1 is gone', () => kubectl('get tables.v1alpha1.tavola.dev').then(() => false, Boolean))
    t.is(await tables(), before)
  })

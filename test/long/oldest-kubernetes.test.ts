/** Validates the chart's objects and the custom resources. Run it with `npm run suite -- oldest-kubernetes`. */
import test from 'ava'
import { Installation } from '../chart/installation.ts'
import { testObjects } from '../chart/objects.ts'
import { startKubernetes } from '../kubernetes/kubernetes.ts'
import { installCrds } from '../operator/installation.ts'
import { testResources } from '../operator/scenarios/resources.ts'

let tavola: Installation

test.before(async () => {
  tavola = new Installation(await startKubernetes())
  await tavola.createRestrictedNamespace()
})

test.after.always(() => tavola?.kubernetes.stop())

testObjects(() => tavola)
test.serial('the definitions are accepted', t => t.notThrowsAsync(installCrds(tavola.kubernetes)))
testResources(() => tavola.kubernetes)

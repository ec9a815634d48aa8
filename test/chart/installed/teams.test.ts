/** Tests a new installation that two teams share. Run it with `npm run suite -- chart`. */
import { join } from 'node:path'
import test from 'ava'
import { s3BinaryHere } from '../../../scripts/s3-server.ts'
import { CHECKOUT } from '../../image/dockerfile.ts'
import { startKubernetes } from '../../kubernetes/kubernetes.ts'
import { Installation, SMALL } from '../installation.ts'
import { applicationImage } from '../script-pod.ts'
import { testIsolation } from '../teams/isolation.ts'
import { testMistakes, testUninstall } from '../teams/mistakes.ts'

let tavola: Installation

test.before(async () => {
  const s3 = s3BinaryHere()
  const application = applicationImage()
  const images = { application, s3: { entrypoint: ['/s3'], files: { '/s3': s3 }, tools: true } }
  tavola = new Installation(await startKubernetes({ images }))
  for (const name of ['red', 'blue', 'trusted']) await tavola.kubernetes.kubectl(['create', 'namespace', name])
  // The definitions are installed separately, as many platform teams do.
  await tavola.kubernetes.kubectl(['apply', '--server-side', '-f', join(CHECKOUT, 'crds')])
  const tracing = 'extraEnv[0].name=OTEL_SERVICE_NAME,extraEnv[0].value=shop'
  await tavola.helm([...SMALL, tracing, 'crds.install=false', 'storage.namespaces={trusted}'])
  await tavola.rolledOut()
})

test.after.always(() => tavola?.kubernetes.stop())

for (const declare of [testMistakes, testIsolation, testUninstall]) declare(() => tavola)

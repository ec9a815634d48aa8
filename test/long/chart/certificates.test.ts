/** Replaces and then retires the API certificate of 0.5, which internal ports admit. The client keeps its CA throughout. */
import { execFile } from 'node:child_process'
import { X509Certificate } from 'node:crypto'
import { readFile, writeFile } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { promisify } from 'node:util'
import { DynamoDB } from '@aws-sdk/client-dynamodb'
import test from 'ava'
import { LAST_RELEASE, VERSION_0_5, VERSION_0_7 } from '../../../scripts/harness/builds.ts'
import { waitFor } from '../../../scripts/harness/wait.ts'
import { kubernetesBinariesHere } from '../../../scripts/kubernetes/binaries.ts'
import { manifestsOf, only } from '../../chart/chart.ts'
import { Installation, KEYS, NAMESPACE, SERVICE, SMALL } from '../../chart/installation.ts'
import { INTERNAL_PORTS, portsAdmitting } from '../../chart/internal-ports.ts'
import {
  assertUnharmed,
  extractRelease,
  OWN_IMAGE,
  RELEASED_IMAGE,
  type Release,
  untilImage,
} from '../../chart/upgrades.ts'
import { Writer } from '../../chart/writer.ts'
import { examplesOf } from '../../helpers/manual.ts'
import { startKubernetes } from '../../kubernetes/kubernetes.ts'

let withOneCa: Release
let seventh: Release
let released: Release
let tavola: Installation
let writer: Writer
let handedOut: Record<string, string>

const upgrade = (...values: string[]) => tavola.helm(values, ['--reuse-values'])
const https = () => tavola.secret(`${SERVICE}-https`)
const fileOf = (name: string) => join(tavola.kubernetes.folder, name)

async function shell(script: string): Promise<void> {
  const { folder, kubeconfig } = tavola.kubernetes
  const env = {
    HOME: folder,
    KUBECONFIG: kubeconfig,
    PATH: `${dirname(kubernetesBinariesHere().kubectl)}:${process.env.PATH}`,
  }
  await promisify(execFile)('bash', ['-e', '-c', script], { cwd: folder, env })
}

async function regenerate(): Promise<Record<string, string>> {
  await shell(`kubectl -n ${NAMESPACE} delete secret ${SERVICE}-https`)
  await upgrade()
  return https()
}

/** Helm needs the kinds of cert-manager, which does not run here. */
async function defineKind(kind: string): Promise<void> {
  const [group, plural] = ['cert-manager.io', `${kind.toLowerCase()}s`]
  const schema = { openAPIV3Schema: { type: 'object', 'x-kubernetes-preserve-unknown-fields': true } }
  const versions = [{ name: 'v1', served: true, storage: true, schema }]
  await tavola.kubernetes.client.create('/apis/apiextensions.k8s.io/v1/customresourcedefinitions', {
    metadata: { name: `${plural}.${group}` },
    spec: { group, scope: 'Namespaced', names: { kind, plural }, versions },
  })
}

test.before(async () => {
  withOneCa = await extractRelease(VERSION_0_5)
  seventh = await extractRelease(VERSION_0_7, 'seventh')
  released = await extractRelease(LAST_RELEASE.commit)
  tavola = new Installation(await startKubernetes({ images: { ...seventh.images, ...released.images } }))
  await Promise.all(['Issuer', 'Certificate'].map(defineKind))
  await tavola.createRestrictedNamespace()
  await tavola.helm(
    [...SMALL, 'storage.replicas=2', 'tables.replicas=2', 'image.repository=seventh', 'image.tag=any'],
    [],
    withOneCa.chart,
  )
  await tavola.rolledOut()
  await tavola.apply('Table', `${NAMESPACE}/orders`, { ...KEYS, replicas: 2 })
  await tavola.condition('Table', `${NAMESPACE}/orders`)
  writer = new Writer(new DynamoDB({ ...(await tavola.clientConfig()), maxAttempts: 10 }), 'orders')
  handedOut = await https()
})

test.after.always(async () => {
  await tavola?.kubernetes.stop()
  await withOneCa?.remove()
  await seventh?.remove()
  await released?.remove()
})

test.serial('with one CA, no internal port admits a certificate that is generated again', async t => {
  t.deepEqual(await portsAdmitting(tavola, handedOut), INTERNAL_PORTS)
  await tavola.helm([], ['--reset-then-reuse-values'], seventh.chart)
  await tavola.rolledOut()
  const replaced = await https()
  await tavola.helm([RELEASED_IMAGE], ['--reset-then-reuse-values'], released.chart)
  await untilImage(tavola, 'released')
  const next = await tavola.helm([], ['--reset-then-reuse-values', '--dry-run=server'])
  t.notRegex(next, /api-certificate\.ts/, 'a later upgrade runs no Job')
  await tavola.helm([OWN_IMAGE], ['--reset-then-reuse-values'])
  t.deepEqual(await https(), replaced)
  const secrets = [replaced, await regenerate()]
  await tavola.rolledOut()
  const old = new X509Certificate(handedOut['tls.crt']!)
  for (const secret of secrets) {
    const { publicKey, subjectAltName } = new X509Certificate(secret['tls.crt']!)
    t.false(publicKey.equals(old.publicKey))
    t.deepEqual([subjectAltName, secret['ca.crt']], [old.subjectAltName, handedOut['ca.crt']])
    t.deepEqual(await portsAdmitting(tavola, secret), [])
  }
})

test.serial('of the certificates that cert-manager is asked for, only the internal one is admitted', async t => {
  const flags = ['--reuse-values', '--dry-run=server', '--output=json']
  const all = manifestsOf(JSON.parse(await tavola.helm(['certManager.enabled=true'], flags)).manifest)
  for (const [kind, expected] of Object.entries({ https: [], tls: INTERNAL_PORTS })) {
    const { issuerRef, usages } = only(all, 'Certificate', kind).spec
    const ca = await tavola.secret(only(all, 'Issuer', issuerRef.name).spec.ca.secretName)
    await writeFile(fileOf('issuer.pem'), `${ca['tls.crt']}${ca['tls.key']}`)
    const extended = ['server', 'client'].filter(side => usages.includes(`${side} auth`)).map(side => `${side}Auth`)
    await shell(`openssl req -x509 -newkey rsa:2048 -nodes -subj /O=${kind} -CA issuer.pem -keyout issued.key -out issued.crt \\
      -addext basicConstraints=CA:FALSE -addext extendedKeyUsage=${extended}`)
    const [cert, key] = await Promise.all(['crt', 'key'].map(end => readFile(fileOf(`issued.${end}`), 'utf8')))
    t.deepEqual(await portsAdmitting(tavola, { 'tls.crt': cert!, 'tls.key': key! }), expected)
  }
})

test.serial("the manual's steps retire the old certificate, and fail no request", async t => {
  const [files, steps] = ['new-ca.key -out', 'put()'].map(part =>
    examplesOf('docs/operate/security.md')
      .find(({ code }) => code.includes(part))!
      .code.replaceAll('-n tavola', `-n ${NAMESPACE}`)
      .replaceAll('tavola-', `${SERVICE}-`),
  )
  const [definition, ...commands] = steps!.split(/^# \d.*\n/m)
  await shell(files!)
  await assertUnharmed(t, writer, async () => {
    for (const [i, command] of commands.entries()) {
      await shell(`${definition}${command}`)
      await upgrade(`pods.labels.ca=step${i + 1}`)
      await waitFor(
        'all pods are new',
        async () => (await tavola.kubernetes.pods(NAMESPACE, `ca!=step${i + 1}`)).length === 0,
      )
      await tavola.rolledOut()
    }
  })
  t.deepEqual(await portsAdmitting(tavola, handedOut), [])
  t.deepEqual(await portsAdmitting(tavola, await tavola.secret(`${SERVICE}-tls`)), INTERNAL_PORTS)
})

test.serial('with two CAs, as in a new installation, the certificate that Helm generates is not admitted', async t => {
  const secret = await regenerate()
  t.is(secret['ca.crt'], handedOut['ca.crt'])
  t.deepEqual(await portsAdmitting(tavola, secret), [])
})

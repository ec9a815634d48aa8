/** Tests the chart's objects and keys on a real control plane. No pod starts. */
import { X509Certificate } from 'node:crypto'
import test from 'ava'
import { CHART, OWN_SECRETS, render } from './chart.ts'
import { type Installation, NAMESPACE } from './installation.ts'

const TIMEOUT_MS = 300_000

/** The release's namespace must be restricted, and the chart must not be installed yet. */
export function testObjects(tavola: () => Installation): void {
  const kubectl = async (line: string) => (await tavola().kubernetes.kubectl(line.split(' '))).stdout

  test.serial('all objects pass strict validation and the restricted pod security standard', async t => {
    t.timeout(TIMEOUT_MS)
    const where = ['pods.tolerations[0].key=dedicated', 'pods.nodeSelector.disk=nvme', 'image.pullSecrets={registry}']
    const secure = [...OWN_SECRETS, 'crds.install=false', 'console.enabled=true']
    const vault = 'encryption.vault.url=https://vault,encryption.vault.role=tavola'
    const alone = [
      ...secure,
      ...where,
      vault,
      'operator.enabled=false',
      'backups.store=s3://b/p',
      'https.clientSecret=c',
    ]
    const switching = [
      ...secure,
      'tls.mode=accept',
      'zoneLabels=operator',
      'omitUserIds=true',
      'scaling.servers.maxPods=5',
    ]
    for (const set of [[], alone, switching]) {
      // The definitions of the Prometheus operator are not installed.
      const items = await render('monitoring.dashboard.enabled=true', ...set)
      const args = ['apply', '--dry-run=server', '--validate=strict', '--namespace', NAMESPACE, '-f', '-']
      const { stdout, stderr } = await tavola().kubernetes.kubectl(
        args,
        JSON.stringify({ apiVersion: 'v1', kind: 'List', items }),
      )
      t.is(stdout.trim().split('\n').length, items.length)
      t.notRegex(stderr, /[Ww]arning: (unknown|would violate)/)
    }
  })

  test.serial('keys are generated once, and no upgrade, rollback or reinstall replaces them', async t => {
    t.timeout(TIMEOUT_MS)
    const helm = async (...args: string[]) => (await tavola().kubernetes.helm([...args, '--namespace', 'keys'])).stdout
    // No node matches, so no pod starts.
    const idle = 'crds.install=false,operator.enabled=false,zoneLabels=kubernetes,pods.nodeSelector.no=node'
    const upgrade = (...flags: string[]) => helm('upgrade', '--install', 'tavola', CHART, '--set', idle, ...flags)
    const read = () =>
      Promise.all(
        ['https-ca', 'ca', 'tls', 'admin', 'encryption'].map(name => tavola().secret(`tavola-${name}`, 'keys')),
      )
    const notes = await upgrade('--create-namespace')
    t.regex(notes, /first key.*tavola-admin.*Back up/s)
    t.notRegex(notes, /WARNING/)
    await kubectl('patch secret tavola-encryption -n keys -p {"stringData":{"key":"rotated"}}')
    const before = await read()
    await kubectl('delete secret tavola-https -n keys')
    await upgrade()
    const renewed = new X509Certificate((await tavola().secret('tavola-https', 'keys'))['tls.crt']!)
    t.true(renewed.verify(new X509Certificate(before[0]!['tls.crt']!).publicKey))
    t.false(renewed.verify(new X509Certificate(before[1]!['tls.crt']!).publicKey), 'internal ports trust another CA')
    await t.throwsAsync(upgrade('--set', 'nats.serversPerZone=2'), { message: /all pods of tavola-nats are ready/ })
    await helm('rollback', 'tavola', '1')
    await helm('uninstall', 'tavola')
    t.notRegex(await upgrade('--dry-run=server'), /WARNING|^kind: Secret/m)
    t.deepEqual(await read(), before)

    await t.throwsAsync(upgrade('--set', 'encryption.enabled=false'), { message: /Leave encryption enabled/ })
    await kubectl('create secret generic other -n keys --from-literal=key=unrelated')
    await t.throwsAsync(upgrade('--set', 'encryption.existingSecret=other'), { message: /lacks the key/ })
    await upgrade('--set', 'encryption.vault.url=http://vault.keys.svc,encryption.vault.role=tavola')
    t.regex(await kubectl('get deployment tavola-server -n keys -o json'), /ENCRYPTION_KEY_FILE.*VAULT_URL/s)
    await t.throwsAsync(upgrade(), { message: /without this key service/ })
    await kubectl('delete secret tavola-ca tavola-tls -n keys')
    await t.throwsAsync(upgrade(), { message: /nobody would trust a new CA/ })
    await kubectl('delete secret tavola-https-ca tavola-https -n keys')
    await t.throwsAsync(upgrade(), { message: /tavola-https-ca are missing/ })
    await kubectl('delete secret tavola-encryption -n keys')
    await t.throwsAsync(upgrade(), { message: /Restore the Secret/ })
    await helm('uninstall', 'tavola')
  })

  test.serial('a reinstall on the volumes of an earlier chart stays open', async t => {
    const metadata = { name: 'data-tavola-etcd-0', labels: { 'app.kubernetes.io/name': 'tavola' } }
    const spec = { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '1Gi' } } }
    await tavola().kubernetes.client.create('/api/v1/namespaces/default/persistentvolumeclaims', { metadata, spec })
    const { stdout } = await tavola().kubernetes.helm([
      'install',
      'tavola',
      CHART,
      '--dry-run=server',
      '--set=crds.install=false',
    ])
    t.regex(stdout, /profile: compatible.*WARNING/s)
    t.notRegex(stdout, /^kind: Secret/m)
  })
}

/** Tests the chart's objects and keys on a real control plane. No pod starts. */
import { X509Certificate } from 'node:crypto'
import { readFile, stat } from 'node:fs/promises'
import { join } from 'node:path'
import test from 'ava'
import { CHART, manifestsOf, OWN_SECRETS, only, render } from './chart.ts'
import { type Installation, NAMESPACE } from './installation.ts'
import { followAdvice } from './plugin.ts'

const TIMEOUT_MS = 300_000
/** No node matches, so no pod starts. */
const IDLE = 'operator.enabled=false,crds.install=false,zoneLabels=kubernetes,pods.nodeSelector.no=node'

/** The release's namespace must be restricted, and the chart must not be installed yet. */
export function testObjects(tavola: () => Installation): void {
  const kubectl = async (line: string) => (await tavola().kubernetes.kubectl(line.split(' '))).stdout
  const helmIn = async (namespace: string, flags: string[], values: string[]) => {
    const set = ['crds.install=false', ...values].map(value => `--set=${value}`)
    return (
      await tavola().kubernetes.helm(['upgrade', '--install', 'tavola', CHART, '-n', namespace, ...flags, ...set])
    ).stdout
  }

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
    const upgrade = (...flags: string[]) => helm('upgrade', '--install', 'tavola', CHART, '--set', IDLE, ...flags)
    const read = () =>
      Promise.all(
        ['https-ca', 'ca', 'tls', 'admin', 'encryption'].map(name => tavola().secret(`tavola-${name}`, 'keys')),
      )
    const notes = await upgrade('--create-namespace')
    t.regex(notes, /first key.*tavola-admin.*Back up.*umask 077.* > ~\/keys-tavola.key/s)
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

  test.serial(
    'volumes without their settings stay secure if the Secrets prove it, and are refused otherwise',
    async t => {
      t.timeout(TIMEOUT_MS)
      const attempt = (...values: string[]) => helmIn('restored', ['--dry-run=server'], values)
      await helmIn('restored', ['--create-namespace'], [IDLE])
      await kubectl('wait pvc/data-tavola-etcd-0 -n restored --for=create --timeout=120s')
      await tavola().kubernetes.helm(['uninstall', 'tavola', '-n', 'restored'])
      await kubectl('delete configmap tavola-profile tavola-settings -n restored')
      for (const values of [[], ['profile=secure']]) {
        const text = await attempt(...values)
        const all = manifestsOf(text.slice(text.indexOf('\n---'), text.indexOf('\nNOTES:')))
        t.deepEqual(only(all, 'ConfigMap', 'profile').data, { profile: 'secure' })
        t.like(only(all, 'ConfigMap', 'settings').data, {
          auth: 'required',
          tls: 'required',
          encryption: 'true',
          isolate: 'true',
        })
        t.notRegex(text, /WARNING|^kind: Secret/m)
      }

      const unclear = { message: /do not show how it was protected.*profile=secure/ }
      await kubectl('delete secret tavola-admin tavola-metrics tavola-https tavola-tls -n restored')
      await t.throwsAsync(attempt(), unclear)
      await t.throwsAsync(attempt('profile=compatible'), { message: /Leave encryption enabled/ })
      await kubectl('delete secret tavola-encryption -n restored')
      await t.throwsAsync(attempt(), unclear)
      await t.throwsAsync(attempt('profile=secure'), { message: /Restore the Secret/ })

      // The first charts recorded nothing, but their API servers show that they are open.
      await helmIn('restored', [], [IDLE, 'profile=compatible'])
      await kubectl('delete configmap tavola-profile tavola-settings -n restored')
      t.regex(await helmIn('restored', ['--dry-run=server'], [IDLE]), /profile: compatible.*WARNING/s)
      await kubectl('delete namespace restored --wait=false')
    },
  )

  test.serial(
    'a backup store needs a key that exists outside the cluster, and the refusals say how to get one',
    async t => {
      t.timeout(TIMEOUT_MS)
      const values = [IDLE, 'backups.store=s3://backups/tavola']
      const advice = async (namespace: string, ...more: string[]) => {
        const refused = helmIn(namespace, ['--dry-run=server'], [...values, ...more])
        return (await t.throwsAsync(refused, { message: /unreadable for good/ })).message
      }
      const own = await followAdvice(tavola(), await advice('own'))
      t.notRegex(await helmIn('own', ['--dry-run=server'], [...values, own]), /Back up the encryption key/)

      await helmIn('copied', ['--create-namespace'], [IDLE])
      t.regex(await advice('copied', `encryption.keyFingerprint=${'a'.repeat(64)}`), /does not match/)
      await advice('copied', 'encryption.existingSecret=tavola-encryption')
      await helmIn('copied', [], [...values, await followAdvice(tavola(), await advice('copied'))])
      const file = join(tavola().kubernetes.folder, 'copied-tavola.key')
      t.is(await readFile(file, 'utf8'), (await tavola().secret('tavola-encryption', 'copied')).key!)
      t.is((await stat(file)).mode & 0o777, 0o600)
      await t.notThrowsAsync(
        helmIn('copied', ['--dry-run=server'], values),
        'an installation with a store keeps upgrading',
      )
      await kubectl('delete namespace copied --wait=false')
    },
  )

  test.serial('a released volume does not count as a storage class', async t => {
    const { client } = tavola().kubernetes
    const attempt = () => helmIn('default', ['--dry-run=server'], ['storageClassName=manual'])
    const spec = {
      capacity: { storage: '20Gi' },
      accessModes: ['ReadWriteOnce'],
      hostPath: { path: '/volume' },
      storageClassName: 'manual',
    }
    const claimRef = { namespace: 'default', name: 'deleted', uid: 'gone' }
    await client.create('/api/v1/persistentvolumes', { metadata: { name: 'used' }, spec: { ...spec, claimRef } })
    await kubectl('wait pv/used --for=jsonpath={.status.phase}=Released --timeout=120s')
    await t.throwsAsync(attempt(), { message: /the class manual does not exist/ })
    await client.create('/api/v1/persistentvolumes', { metadata: { name: 'free' }, spec })
    await kubectl('wait pv/free --for=jsonpath={.status.phase}=Available --timeout=120s')
    await t.notThrowsAsync(attempt())
  })
}

/** Tests what the chart renders for managed clusters: classes, zones, quotas, proxies, autoscalers and object stores. */
import test from 'ava'
import { podSettingsOf } from '../../operator/specs/pod-settings.ts'
import { MIN_ZONES } from '../../operator/specs/zones.ts'
import { type Manifest, OWN_SECRETS, only, podSpec, render, variables } from './chart.ts'

type Container = { name: string; resources: { limits: { cpu?: string } } }

/** These values give every kind of pod and container that renders without a cluster. */
const ALL_PODS = [...OWN_SECRETS, 'tls.mode=accept,zoneLabels=operator']
const OWN_POOL = 'operator.enabled=false'
const SAFE_VOLUMES = 'cluster-autoscaler.kubernetes.io/safe-to-evict-local-volumes'
const AZURE_LABEL = 'azure.workload.identity/use'

const workloads = (all: Manifest[]) => all.filter(({ kind }) => /^(Pod|Job|Deployment|StatefulSet)$/.test(kind))
const server = async (...set: string[]) => only(await render(...set), 'Deployment', 'server')
const operator = async (...set: string[]) => variables(only(await render(...set), 'Deployment', 'operator'))
const storagePods = async (...set: string[]) => podSettingsOf(JSON.parse((await operator(...set)).TAVOLA_STORAGE_PODS!))

test('one value sets the class of all volumes, and each component can override it', async t => {
  const classes = async (...set: string[]) => {
    const all = await render(OWN_POOL, ...set)
    return ['pool', 'etcd', 'nats'].map(
      name => only(all, 'StatefulSet', name).spec.volumeClaimTemplates[0].spec.storageClassName,
    )
  }
  t.deepEqual(await classes('storageClassName=all,nats.storageClassName=fast'), ['all', 'all', 'fast'])
  t.deepEqual(await classes('storage.storageClassName=own'), ['own', undefined, undefined])
  t.is((await operator('storageClassName=all')).TAVOLA_POOL_STORAGE_CLASS, 'all')
  t.is((await storagePods('storageClassName=all')).storageClassName, 'all')
})

test('the operator learns the zones that storage pods need', async t => {
  const zones = async (...set: string[]) => (await storagePods(...set)).annotations![MIN_ZONES]
  t.is(await zones(), '3')
  t.is(await zones('minZones=2'), '2')
  t.is(await zones('nats.uniqueZones=false,minZones=3'), undefined)
  t.is(await zones('storage.pods.nodeSelector.disk=local'), undefined)
})

test("the components' CPU limits give every container one", async t => {
  const limits = async (...set: string[]) =>
    workloads(await render(...ALL_PODS, ...set))
      .flatMap((each): Container[] => [...podSpec(each).containers, ...(podSpec(each).initContainers ?? [])])
      .map(({ name, resources }) => ({ name, cpu: resources.limits.cpu }))
  const all = await limits(['server', 'operator', 'etcd', 'nats'].map(name => `${name}.resources.limits.cpu=1`).join())
  for (const name of ['monitor', 'route-bridge', 'etcd-peers', 'test'])
    t.true(
      all.some(each => each.name === name),
      name,
    )
  t.deepEqual(
    all.filter(({ cpu }) => !cpu),
    [],
  )
  t.deepEqual(
    (await limits()).filter(({ cpu }) => cpu),
    [],
  )
})

test('pods that call only the cluster use no proxy', async t => {
  const direct = workloads(await render(...ALL_PODS)).filter(each => {
    const { NO_PROXY, no_proxy } = variables(each)
    return NO_PROXY === '*' && no_proxy === '*'
  })
  const names = direct.map(({ metadata }) => metadata.name.replace('shop-tavola-', ''))
  t.deepEqual(names.sort(), ['etcd', 'etcd-peers', 'operator', 'test', 'uninstall'])
})

test('no emptyDir keeps the Cluster Autoscaler from removing a node', async t => {
  const lasting = [...(await render(...ALL_PODS)), ...(await render(OWN_POOL))].filter(
    ({ spec }) => spec?.selector && spec.template,
  )
  for (const { metadata, spec } of lasting) {
    const listed: string[] = spec.template.metadata.annotations[SAFE_VOLUMES]?.split(',') ?? []
    for (const { name, emptyDir } of spec.template.spec.volumes ?? [])
      if (emptyDir) t.true(listed.includes(name), `${metadata.name} ${name}`)
  }
  const meshed = await server(`pods.annotations.${SAFE_VOLUMES.replaceAll('.', '\\.')}=mesh`)
  t.is(meshed.spec.template.metadata.annotations[SAFE_VOLUMES], 'data,tmp,mesh')
})

test('each kind of store in use gets its settings and its folder of keys', async t => {
  const stores = await server(
    'backups.store=azure://c/p,backups.buckets=gs:,backups.existingSecret=keys',
    'backups.azureAccount=shop,backups.azureEndpoint=https://a.example,backups.gcsEndpoint=https://g.example',
  )
  t.like(variables(stores), {
    TAVOLA_BACKUP_STORE: 'azure://c/p',
    TAVOLA_BUCKETS: 'gs:',
    TAVOLA_AZURE_ACCOUNT: 'shop',
    TAVOLA_AZURE_ENDPOINT: 'https://a.example',
    TAVOLA_GCS_ENDPOINT: 'https://g.example',
    TAVOLA_AZURE_KEYS: '/azure-keys',
    TAVOLA_GCS_KEYS: '/gcs-keys',
    TAVOLA_S3_KEYS: undefined,
  })
  const { containers, volumes } = podSpec(stores)
  const secret = { secretName: 'keys' }
  t.like(volumes.slice(1), [
    { name: 'azure-keys', secret },
    { name: 'gcs-keys', secret },
  ])
  t.like(containers[0].volumeMounts.slice(1), [{ mountPath: '/azure-keys' }, { mountPath: '/gcs-keys' }])
  t.is(containers[0].envFrom, undefined)
  await t.throwsAsync(render('backups.buckets=azure:'), { message: /backups.azureAccount/ })
})

test("an Azure identity adds its label to the servers' pods", async t => {
  const label = async (...set: string[]) => (await server(...set)).spec.template.metadata.labels[AZURE_LABEL]
  t.is(await label('server.serviceAccount.annotations.azure\\.workload\\.identity/client-id=id'), 'true')
  t.is(await label(), undefined)
})

test("the backup store's key is hidden from KMS on request, and the Secret's other variables stay", async t => {
  const both = 'backups.existingSecret=keys,encryption.kms.key=alias/tavola'
  const hide = 'encryption.kms.useBackupKey=false'
  const hidden = await server(both, hide)
  const empty = { AWS_ACCESS_KEY_ID: '', AWS_SECRET_ACCESS_KEY: '', AWS_SESSION_TOKEN: '' }
  t.like(variables(hidden), { ...empty, TAVOLA_S3_KEYS: '/s3-keys' })
  t.deepEqual(podSpec(hidden).containers[0].envFrom, [{ secretRef: { name: 'keys' } }])
  t.is(variables(await server(both)).AWS_ACCESS_KEY_ID, undefined, 'an existing installation may rely on the key')
  const own = await server(both, hide, 'extraEnv[0].name=AWS_ACCESS_KEY_ID,extraEnv[0].value=own')
  t.like(variables(own), { AWS_ACCESS_KEY_ID: 'own', AWS_SECRET_ACCESS_KEY: undefined })
})

test('the operator gets the key of the API servers, and what it needs to reach a key service', async t => {
  const extra = ['AWS_ACCESS_KEY_ID', 'HTTPS_PROXY', 'TAVOLA_SPLIT_BYTES']
    .map((name, i) => `extraEnv[${i}].name=${name},extraEnv[${i}].value=own`)
    .join()
  t.like(await operator('encryption.existingSecret=key', extra), {
    TAVOLA_ENCRYPTION_KEY_FILE: '/encryption/key',
    NO_PROXY: '*',
    AWS_ACCESS_KEY_ID: undefined,
  })
  const all = await render('encryption.kms.key=alias/tavola,operator.serviceAccount.annotations.role=keys', extra)
  t.like(variables(only(all, 'Deployment', 'operator')), {
    TAVOLA_ENCRYPTION_KMS_KEY: 'alias/tavola',
    AWS_ACCESS_KEY_ID: 'own',
    HTTPS_PROXY: 'own',
    NO_PROXY: undefined,
    TAVOLA_SPLIT_BYTES: undefined,
  })
  t.deepEqual(only(all, 'ServiceAccount', 'operator').metadata.annotations, { role: 'keys' })
})

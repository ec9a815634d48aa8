/** Tests how the chart renders and validates its values. */

import { cpSync, readFileSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import test from 'ava'
import { parse } from 'yaml'
import { podSettingsOf } from '../../operator/specs/pod-settings.ts'
import { alertRules, alertsPage, RULES } from '../../scripts/docs/alerts.ts'
import { PROBLEM_REASONS } from '../../server/cluster/state/problems/reasons.ts'
import { ADDED_TAG, tagsOfSet } from '../../server/ports/log/jetstream/sets/layout.ts'
import { REMOVER } from '../../server/ports/log/jetstream/sets/membership.ts'
import { tempFolder } from '../helpers/temp.ts'
import {
  CHART,
  helm,
  type Manifest,
  manifestsOf,
  OPEN,
  OWN_SECRETS,
  only,
  podSpec,
  render,
  variables,
} from './chart.ts'
import { startClusterRoles } from './cluster-roles.ts'
import { isOf, isPool, operatorObjects, operatorPool } from './components.ts'

const COMPONENTS = ['etcd', 'nats', 'server', 'operator']

const hasPods = ({ kind }: Manifest) => ['Pod', 'Deployment', 'StatefulSet'].includes(kind)

test('the chart passes helm lint', async t => {
  const said = await helm(['lint', '--strict', CHART, '--kube-version', '1.36.0'], [OPEN])
  t.regex(said, /0 chart\(s\) failed/)
})

test('by default, every component has a disruption budget and is spread over zones', async t => {
  const all = await render()
  for (const component of COMPONENTS) {
    const workload = all.find(each => ['Deployment', 'StatefulSet'].includes(each.kind) && isOf(each, component))!
    t.deepEqual(only(all, 'PodDisruptionBudget', component).spec.selector, workload.spec.selector, component)
    const zones = podSpec(workload).topologySpreadConstraints[0]
    t.is(zones.topologyKey, 'topology.kubernetes.io/zone')
    t.deepEqual(zones.labelSelector, workload.spec.selector)
    t.deepEqual(zones.matchLabelKeys, workload.kind === 'Deployment' ? ['pod-template-hash'] : undefined, component)
  }
  t.is(all.filter(({ kind }) => kind === 'HorizontalPodAutoscaler').length, 1)
  t.false('replicas' in only(all, 'Deployment', 'server').spec, 'the autoscaler has them')
  t.is(variables(only(all, 'Deployment', 'operator')).TAVOLA_POOL_NODES, '3')
})

test('each set of NATS servers is spread and protected on its own, and has the routes of all', async t => {
  const [one, three] = await Promise.all([render(), render('nats.serversPerZone=3')])
  const ofKind = (all: Manifest[], kind: string) => all.filter(each => each.kind === kind && isOf(each, 'nats'))
  const configs = ofKind(three, 'ConfigMap').map(({ data }) => data!['nats.conf']!)
  const metadataOf = (all: Manifest[]) => ofKind(all, 'StatefulSet')[0]!.spec.template.metadata
  t.deepEqual(metadataOf(three), metadataOf(one), 'further routes restart no pod')
  t.deepEqual(
    configs.map(config => config.match(/nats:\/\//g)!.length),
    [9, 9, 9],
  )
  for (const part of [ADDED_TAG, ...tagsOfSet(3), `user: ${REMOVER}`]) t.true(configs[2]!.includes(part), part)
  const selectors = ofKind(three, 'StatefulSet').map(set => podSpec(set).topologySpreadConstraints[0].labelSelector)
  t.deepEqual(
    selectors.map(({ matchExpressions: [{ operator, values }] }) => values ?? operator),
    ['DoesNotExist', ['2'], ['3']],
  )
  t.deepEqual(
    ofKind(three, 'PodDisruptionBudget').map(({ spec }) => spec.selector),
    selectors,
  )
  const overHosts = ofKind(three, 'StatefulSet').map(set => podSpec(set).topologySpreadConstraints[1].labelSelector)
  t.deepEqual(overHosts, selectors)
  t.is(new Set(variables(only(three, 'Deployment', 'operator')).TAVOLA_NATS!.split(',')).size, 9)
  // Only js-enabled-only fails on a removed server, which must become unready and must not be restarted.
  const { readinessProbe, livenessProbe } = podSpec(ofKind(three, 'StatefulSet')[1]!).containers[0]
  t.is(readinessProbe.httpGet.path, '/healthz?js-enabled-only=true')
  t.regex(livenessProbe.exec.command[2], /_meta_.*then check=js-enabled-only; else check=js-server-only/)
  const withoutShell = only(await render('nats.serversPerZone=2,nats.image.tag=2.15.2'), 'StatefulSet', 'set2')
  t.is(podSpec(withoutShell).containers[0].livenessProbe.httpGet.path, '/healthz?js-server-only=true')
})

test('without cluster access, the chart spreads only etcd and NATS strictly, and only with unique zones', async t => {
  const rules = async (...set: string[]) => {
    const pods = (await render('operator.enabled=false', ...set)).filter(({ kind }) => kind === 'StatefulSet')
    return pods.map(set => podSpec(set).topologySpreadConstraints[0].whenUnsatisfiable).sort()
  }
  t.deepEqual(await rules(), ['DoNotSchedule', 'DoNotSchedule', 'ScheduleAnyway'])
  t.deepEqual(await rules('nats.uniqueZones=false'), ['ScheduleAnyway', 'ScheduleAnyway', 'ScheduleAnyway'])
})

test('all pods meet the restricted standard and request resources', async t => {
  const all = await render('operator.enabled=false')
  for (const manifest of [...all, ...(await render())].filter(hasPods)) {
    const { securityContext, containers, automountServiceAccountToken } = podSpec(manifest)
    t.true(securityContext.runAsNonRoot, manifest.metadata.name)
    t.is(securityContext.seccompProfile.type, 'RuntimeDefault')
    t.is(automountServiceAccountToken, isOf(manifest, 'operator') ? undefined : false, manifest.metadata.name)
    for (const { securityContext, resources } of containers) {
      const { allowPrivilegeEscalation, readOnlyRootFilesystem, capabilities } = securityContext
      t.deepEqual([allowPrivilegeEscalation, readOnlyRootFilesystem], [false, true])
      t.deepEqual(capabilities.drop, ['ALL'])
      t.truthy(resources.requests.memory)
    }
  }
})

test('without the operator, the chart creates the default pool under the same name', async t => {
  const all = await render(
    'operator.enabled=false',
    'storage.replicas=6',
    'storage.size=1Ti',
    'storage.storageClassName=fast',
  )
  const { spec, metadata } = only(all, 'StatefulSet', 'pool')
  t.is(metadata.name, 'default-pool')
  t.is(spec.replicas, 6)
  t.like(spec.volumeClaimTemplates[0].spec, { storageClassName: 'fast', resources: { requests: { storage: '1Ti' } } })
  t.deepEqual(spec.persistentVolumeClaimRetentionPolicy, { whenDeleted: 'Retain', whenScaled: 'Retain' })
  t.false(all.some(each => isOf(each, 'operator') && each.kind === 'Deployment'))
  t.false((await render()).some(each => each.kind === 'StatefulSet' && isOf(each, 'storage')))
})

test('the built-in NATS keeps what it acknowledges, in different zones', async t => {
  const config = (manifests: Manifest[]) =>
    (only(manifests, 'ConfigMap', 'nats') as unknown as Config).data['nats.conf']!
  type Config = { data: Record<string, string> }
  const text = config(await render('nats.size=2Ti'))
  for (const line of ['sync_interval: always', 'unique_tag: "az:"', 'max_payload: 16MB', 'max_file_store: 1782579MB'])
    t.true(text.includes(line), line)
  t.false(config(await render('nats.uniqueZones=false')).includes('unique_tag'))
  const before = only(await render(), 'StatefulSet', 'nats').spec.template.metadata.annotations
  const after = only(await render('nats.size=1Gi'), 'StatefulSet', 'nats').spec.template.metadata.annotations
  t.notDeepEqual(before, after, 'another configuration restarts it')
})

test('a memory limit below the default request lowers the request', async t => {
  for (const [limit, memory] of Object.entries({ '1Gi': '1Gi', '2Gi': '1536Mi', null: '1536Mi' })) {
    const value = `storage.resources.limits.memory=${limit}`
    const operator = only(await render(value), 'Deployment', 'operator')
    const pool = podSpec((await render(value, 'operator.enabled=false')).find(isPool)!)
    for (const { resources } of [JSON.parse(variables(operator).TAVOLA_STORAGE_PODS!), ...pool.containers])
      t.deepEqual(resources.requests, { cpu: '500m', memory }, value)
  }
})

test('external etcd and NATS URLs and their TLS Secret reach all clients', async t => {
  const etcd = ['etcd.enabled=false', 'etcd.endpoints={https://a:2379,https://b:2379}']
  const nats = ['nats.enabled=false', 'nats.urls={tls://n:4222}']
  const all = await render(...etcd, ...nats, 'tls.existingSecret=certificates')
  t.false(all.some(each => isOf(each, 'etcd') || isOf(each, 'nats')))
  for (const name of ['server', 'operator']) {
    const deployment = only(all, 'Deployment', name)
    t.like(variables(deployment), { TAVOLA_ETCD: 'https://a:2379,https://b:2379', TAVOLA_TLS_CA: '/tls/ca.crt' })
    t.deepEqual(podSpec(deployment).volumes.at(-1), { name: 'tls', secret: { secretName: 'certificates' } })
  }
  t.like(variables(only(all, 'Deployment', 'operator')), {
    TAVOLA_NATS: 'tls://n:4222',
    TAVOLA_STORAGE_TLS_SECRET: 'certificates',
  })
  await t.throwsAsync(render(...etcd, ...nats), { message: /tls.existingSecret: https/ })
  await t.throwsAsync(render('etcd.enabled=false'), { message: /etcd.endpoints: set the URLs/ })
  await t.throwsAsync(render('nats.enabled=false'), { message: /nats.urls: set the URLs/ })
})

test('pod settings apply globally or per component and reach the operator', async t => {
  const flags = [
    ...['pods.nodeSelector.disk=nvme', 'pods.tolerations[0].key=dedicated', 'pods.priorityClassName=high'],
    ...['pods.affinity.nodeAffinity.a=b', 'pods.annotations.note=$(POD_NAME)', 'image.pullSecrets={one,two}'],
    ...[
      'nats.pods.nodeSelector.disk=fast',
      'storage.pods.priorityClassName=higher',
      'etcd.pods.tolerations[0].key=own',
    ],
  ]
  const all = [...(await render(...flags)), ...(await render('operator.enabled=false', ...flags)).filter(isPool)]
  const affinity = { nodeAffinity: { a: 'b' } }
  const imagePullSecrets = [{ name: 'one' }, { name: 'two' }]
  const general = { nodeSelector: { disk: 'nvme' }, tolerations: [{ key: 'dedicated' }], affinity, imagePullSecrets }
  const special: Record<string, object> = {
    nats: { nodeSelector: { disk: 'fast' } },
    etcd: { tolerations: [{ key: 'own' }] },
    storage: { priorityClassName: 'higher' },
  }
  for (const manifest of all.filter(hasPods)) {
    const component = manifest.metadata.labels!['app.kubernetes.io/component']!
    const spec = podSpec(manifest)
    const { tolerations, ...rest } = { ...general, priorityClassName: 'high', ...special[component] }
    t.like(spec, rest, component)
    t.deepEqual(spec.tolerations, tolerations, component)
  }
  t.is(all.filter(hasPods).length, 6)
  const told = JSON.parse(variables(only(all, 'Deployment', 'operator')).TAVOLA_STORAGE_PODS!)
  const { storage } = parse(readFileSync(join(CHART, 'values.yaml'), 'utf8')) as { storage: { resources: object } }
  t.deepEqual(told, {
    ...{
      ...general,
      priorityClassName: 'higher',
      annotations: { note: '$$(POD_NAME)', 'tavola.dev/tls': 'disabled' },
    },
    resources: storage.resources,
    env: [
      { name: 'TAVOLA_CHANGES_RETENTION_HOURS', value: '24' },
      { name: 'TAVOLA_CHANGES_RETENTION_MB', value: '6826' },
      { name: 'TAVOLA_NATS_STORE_MB', value: '17408' },
      {
        name: 'TAVOLA_NATS_MONITORS',
        value: [0, 1, 2].map(i => `http://shop-tavola-nats-${i}.shop-tavola-nats.data.svc:8222`).join(),
      },
    ],
  })
  t.notThrows(() => podSettingsOf(told), 'the operator takes it')
})

test('a copy of the chart is complete, and one without definitions is refused', async t => {
  const copy = join(await tempFolder(t), 'tavola')
  cpSync(CHART, copy, { recursive: true, verbatimSymlinks: true })
  const command = ['template', 'shop', copy, '--kube-version', '1.36.0', '--set', OPEN]
  t.regex(await helm(command), /name: tables\.tavola\.dev/)
  rmSync(join(copy, 'files/crds'), { recursive: true })
  await t.throwsAsync(helm(command), { message: /no definitions/ })
})

test('the images of etcd and NATS name their registry', async t => {
  for (const name of ['etcd', 'nats'])
    t.regex(podSpec(only(await render(), 'StatefulSet', name)).containers[0].image, /^\w+\.io\//)
})

test('the heaps of etcd and NATS follow their memory limits', async t => {
  const limits = async (etcd: string, nats: string) => {
    const all = await render(`etcd.resources.limits.memory=${etcd}`, `nats.resources.limits.memory=${nats}`)
    return ['etcd', 'nats'].map(name => variables(only(all, 'StatefulSet', name)).GOMEMLIMIT)
  }
  t.deepEqual(await limits('2Gi', '1536Mi'), ['1638MiB', '1228MiB'])
  t.deepEqual(await limits('null', '500Mi'), [undefined, '400MiB'])
})

test('the threads of etcd and NATS follow their CPU limits', async t => {
  const all = await render('nats.resources.limits.cpu=1500m')
  const threads = (name: string) =>
    podSpec(only(all, 'StatefulSet', name)).containers[0].env.find((v: { name: string }) => v.name === 'GOMAXPROCS')
  t.deepEqual(threads('nats').valueFrom, { resourceFieldRef: { resource: 'limits.cpu', divisor: '1' } })
  t.is(threads('etcd'), undefined)
})

test('optional objects follow their values', async t => {
  const has = async (kind: string, ...set: string[]) => (await render(...set)).some(each => each.kind === kind)
  t.false(await has('NetworkPolicy', 'networkPolicy.enabled=false'))
  t.false(await has('HorizontalPodAutoscaler', 'server.autoscaling.enabled=false'))
  t.is(
    only(await render('server.autoscaling.enabled=false', 'server.replicas=5'), 'Deployment', 'server').spec.replicas,
    5,
  )
  const watched = ['serviceMonitor', 'rules', 'dashboard'].map(name => `monitoring.${name}.enabled=true`)
  const all = await render(...watched)
  const rules = only(all, 'PrometheusRule')
  t.deepEqual(rules.spec, parse(readFileSync(join(CHART, 'rules/tavola.yaml'), 'utf8')))
  const dashboard = only(all, 'ConfigMap', 'dashboard') as unknown as { data: Record<string, string> }
  t.deepEqual(
    JSON.parse(dashboard.data['tavola.json']!),
    JSON.parse(readFileSync(join(CHART, 'dashboards/tavola.json'), 'utf8')),
  )
  t.truthy(only(all, 'PodMonitor'))
  const { spec } = only(await render('backups.store=s3://b/p', 'backups.existingSecret=keys'), 'Deployment', 'server')
  t.deepEqual(spec.template.spec.containers[0].envFrom, [{ secretRef: { name: 'keys' } }])
  const account = only(await render('server.serviceAccount.annotations.role=backups'), 'ServiceAccount', 'server')
  t.deepEqual(account.metadata.annotations, { role: 'backups' })
  t.is(spec.template.spec.serviceAccountName, account.metadata.name)
})

test('every port of a Service declares its protocol', async t => {
  const protocols = (all: Manifest[]) =>
    all
      .filter(({ kind }) => kind === 'Service')
      .flatMap(({ spec }) => spec.ports)
      .map(({ port, appProtocol }) => `${port} ${appProtocol}`)
      .sort()
      .join()
  t.is(
    protocols(await render('operator.enabled=false')),
    '2379 tcp,2380 tcp,2381 http,4222 tcp,6222 tcp,8000 http,8222 http,9090 http,9101 tcp',
  )
  const secure = await render(...OWN_SECRETS, 'console.enabled=true')
  t.is(
    protocols([...secure, ...operatorObjects(secure)]),
    '2379 tcp,2381 http,2382 tcp,4222 tcp,6223 tcp,8001 https,8223 https,8443 https,9090 http,9101 tcp',
  )
})

test('the servers mount the CA and the keys of the backup store, unless extraEnv has a key', async t => {
  const values = 'backups.existingSecret=keys,backups.caSecret=company'
  const server = only(await render(values), 'Deployment', 'server')
  t.like(variables(server), { TAVOLA_S3_CA: '/s3-ca/ca.crt', TAVOLA_S3_KEYS: '/s3-keys' })
  t.like(podSpec(server).volumes.slice(1), [
    { name: 's3-ca', secret: { secretName: 'company' } },
    { name: 's3-keys', secret: { secretName: 'keys' } },
  ])
  const overridden = await render(values, 'extraEnv[0].name=AWS_ACCESS_KEY_ID,extraEnv[0].value=own')
  t.false('TAVOLA_S3_KEYS' in variables(only(overridden, 'Deployment', 'server')))
})

test('a second operator for the same namespaces is refused', async t => {
  const { url, close } = await startClusterRoles('other-tavola-operator')
  t.teardown(close)
  const flags = ['--namespace', 'data', '--dry-run=server', '--kube-apiserver', url, '--disable-openapi-validation']
  const attempt = (set: string[], ...more: string[]) =>
    helm(['template', 'shop', CHART, ...flags, ...more], [OPEN, ...set])
  const own = ['operator.watchNamespaces={shop}', 'crds.install=false']
  const message = /other-tavola-operator belongs to another installation/
  // This error comes after the chart's checks, because the fake API has no workload kinds.
  const passed = { message: /no matches for kind "StatefulSet"/ }
  await t.throwsAsync(attempt([]), { message })
  await t.throwsAsync(attempt(own), { message }, 'the other one still sees to all')
  // Existing installations can be restricted one after the other.
  await t.throwsAsync(attempt([], '--is-upgrade'), { message })
  await t.throwsAsync(attempt(own, '--is-upgrade'), passed)
  await t.throwsAsync(attempt(['operator.enabled=false']), passed)
})

test('etcd elects quickly, checks for corruption, and has a quota below its volume size', async t => {
  const flags = async (...set: string[]) =>
    podSpec(only(await render(...set), 'StatefulSet', 'etcd')).containers[0].command.join(' ')
  t.regex(await flags(), /interval=100 --election-timeout=500 --feature-gates=InitialCorruptCheck=true.*=6442450944/)
  t.regex(await flags('etcd.image.tag=v3.5.21', 'etcd.size=1Gi'), /initial-corrupt-check=true.*=805306368/)
})

test('etcd and NATS wait for three zones only if the installation needs them', async t => {
  const zones = async (...set: string[]) => {
    const all = await render(...set)
    return ['etcd', 'nats'].map(name => podSpec(only(all, 'StatefulSet', name)).topologySpreadConstraints[0].minDomains)
  }
  t.deepEqual(await zones(), [3, 3])
  t.deepEqual(await zones('nats.uniqueZones=false'), [undefined, undefined])
  t.deepEqual(await zones('nats.replicas=1'), [undefined, undefined])
  t.deepEqual(await zones('etcd.pods.nodeSelector.a=b'), [undefined, 3])
  t.deepEqual(await zones('minZones=2'), [2, 2])
})

test('stateless pods listen on IPv6 and cannot write to the volume of the image', async t => {
  for (const name of ['server', 'operator']) {
    const deployment = only(await render(), 'Deployment', name)
    t.is(variables(deployment).TAVOLA_HOST, '::')
    t.like(podSpec(deployment).containers[0].volumeMounts[0], { mountPath: '/data', readOnly: true })
  }
})

test('omitted user IDs, extra variables and NATS clients reach their objects', async t => {
  const all = await render(
    'omitUserIds=true',
    'extraEnv[0].name=OTEL_SERVICE_NAME,extraEnv[0].value=db',
    'networkPolicy.natsClients[0].podSelector.matchLabels.app=reader',
  )
  t.notRegex(JSON.stringify([all, operatorPool(all)]), /"(runAsUser|runAsGroup|fsGroup)"/)
  for (const each of [only(all, 'Deployment', 'server'), operatorPool(all)])
    t.is(variables(each).OTEL_SERVICE_NAME, 'db')
  const [clients, routes] = only(all, 'NetworkPolicy', 'nats').spec.ingress
  t.deepEqual(clients.from[1], { podSelector: { matchLabels: { app: 'reader' } } })
  t.is(routes.from.length, 1)
})

test('before Kubernetes 1.35, pods that need their zone wait for the operator', async t => {
  const waiting = (all: Manifest[]) =>
    [...all.filter(hasPods), operatorPool(all)]
      .filter(each => podSpec(each).initContainers)
      .map(each => each.metadata.name)
      .sort()
  const old = manifestsOf(await helm(['template', 'tavola', CHART, '--kube-version', '1.32.9-eks-1'], [OPEN]))
  t.deepEqual(waiting(old), ['default-pool', 'tavola-nats', 'tavola-server'])
  t.deepEqual(waiting(await render()), [])
})

test('the view and edit roles exist with separately installed definitions', async t => {
  for (const role of ['view', 'edit']) t.truthy(only(await render('crds.install=false'), 'ClusterRole', role))
})

test('without cluster access, the chart needs a profile and generates no key', async t => {
  for (const value of ['auto', 'null'])
    await t.throwsAsync(render(`profile=${value}`), { message: /Set profile=secure, or profile=compatible/ })
  const all = await render()
  t.false(all.some(({ kind }) => kind === 'Secret'))
  const server = variables(only(all, 'Deployment', 'server'))
  t.is(server.TAVOLA_AUTH, 'open')
  t.notRegex(Object.keys(server).join(), /TLS|HTTPS|ENCRYPTION|CAPACITY/)
  await t.throwsAsync(render('profile=secure'), { message: /generates no keys.*encryption.existingSecret/ })
})

test('values without the defaults of the chart are refused', async t => {
  for (const name of ['auth', 'changes.publish'])
    await t.throwsAsync(render(`${name}=null`), { message: /value is missing.*--reset-then-reuse-values/ })
})

test('only trusted namespaces reach etcd, NATS and storage, or receive the metrics token', async t => {
  const all = await render(...OWN_SECRETS, 'storage.namespaces={big}', 'monitoring.serviceMonitor.enabled=true')
  const values = ['data', 'big']
  const trusted = { matchExpressions: [{ key: 'kubernetes.io/metadata.name', operator: 'In', values }] }
  const open: number[] = []
  for (const name of ['etcd', 'nats', 'pool'])
    for (const { ports, from = [] } of only([...all, ...operatorObjects(all)], 'NetworkPolicy', name).spec.ingress) {
      if (from.length === 0) open.push(ports[0].port)
      for (const { namespaceSelector } of from) if (namespaceSelector) t.deepEqual(namespaceSelector, trusted)
    }
  t.deepEqual(open, [2381, 9090], 'health and metrics')
  t.deepEqual(only(all, 'PodMonitor').spec.namespaceSelector, { matchNames: values })
  t.like(variables(operatorPool(all)), { TAVOLA_ENCRYPTION_KEY_FILE: '/encryption/key' })
  t.false('TAVOLA_PROCESSES' in variables(operatorPool(all)))
})

test('a shared issuer of cert-manager signs only the certificate of the API', async t => {
  const issued = 'certManager.enabled=true,certManager.httpsIssuerRef.name=company'
  const all = await render(...OWN_SECRETS, 'tls.existingSecret=,https.existingSecret=', issued)
  t.deepEqual(only(all, 'Certificate', 'https').spec.issuerRef, { name: 'company' })
  t.deepEqual(only(all, 'Certificate', 'https').spec.usages, ['digital signature', 'server auth'])
  t.deepEqual(only(all, 'Certificate', 'tls').spec.issuerRef, { name: only(all, 'Issuer', 'ca').metadata.name })
  t.is(only(all, 'Certificate', 'ca').spec.privateKey.rotationPolicy, 'Never')
})

test('if the operator scales the API servers, nothing else does', async t => {
  const all = await render('scaling.servers.maxPods=9', 'capacity.quotas.readUnits=50000000')
  t.false(all.some(({ kind }) => kind === 'HorizontalPodAutoscaler'))
  const { servers } = JSON.parse(variables(only(all, 'Deployment', 'operator')).TAVOLA_SCALING!)
  t.deepEqual(servers, { maxPods: 9, deployment: 'shop-tavola-server' })
  t.is(variables(only(all, 'Deployment', 'server')).TAVOLA_QUOTA_READ_UNITS, '50000000')
})

test('every problem of the status has an alert that links to its instruction', async t => {
  const all = await render('monitoring.rules.enabled=true,monitoring.rules.runbookUrl=https://docs.example/alerts')
  const rules: { annotations: Record<string, string> }[] = only(all, 'PrometheusRule').spec.groups[0].rules
  t.deepEqual(rules.flatMap(({ annotations }) => annotations.problem ?? []).sort(), PROBLEM_REASONS.toSorted())
  t.is(rules[0]!.annotations.runbook_url, 'https://docs.example/alerts#tavoladown')
})

test('misspelt and mistyped values are refused by name', async t => {
  const wrong: Record<string, RegExp> = {
    'server.replcias=3': /'replcias' not allowed/,
    'sever.replicas=3': /'sever' not allowed/,
    'storage.size=ten': /\/storage\/size/,
    'storage.replicas=many': /\/storage\/replicas/,
    'nats.replicas=2': /\/nats\/replicas/,
    'backups.store=http://x': /\/backups\/store/,
    'etcd.endpoints={x:2379}': /\/etcd\/endpoints/,
    'logLevel=loud': /\/logLevel/,
    'server.autoscaling.targetCPU=700': /\/server\/autoscaling\/targetCPU/,
    'image.pullPolicy=always': /\/image\/pullPolicy/,
    'nats.pods.nodeselector.a=b': /'nodeselector' not allowed/,
    'pods.tolerations[0].efect=NoSchedule': /'efect' not allowed/,
    'pods.affinity.nodes=x': /'nodes' not allowed/,
    'storage.pods.priorityClassName=3': /\/storage\/pods\/priorityClassName/,
  }
  for (const [value, message] of Object.entries(wrong)) await t.throwsAsync(render(value), { message }, value)
})

test('every value is in the schema, and every property of the schema has a default', t => {
  type Schema = { properties?: Record<string, Schema>; $ref?: string; additionalProperties?: unknown }
  const schema = JSON.parse(readFileSync(join(CHART, 'values.schema.json'), 'utf8')) as Schema & { $defs: object }
  const values = parse(readFileSync(join(CHART, 'values.yaml'), 'utf8')) as object
  const walk = ({ properties = {} }: Schema, value: object, path: string): string[] => {
    const names = Object.keys(properties).filter(name => name !== 'global')
    const missing = names.filter(name => !Object.hasOwn(value, name)).map(name => `${path}.${name}`)
    const deeper = names.flatMap(name => {
      const child = (value as Record<string, object>)[name]
      return properties[name]!.properties && child ? walk(properties[name]!, child, `${path}.${name}`) : []
    })
    return [...missing, ...deeper]
  }
  t.deepEqual(walk(schema, values, ''), [])
})

test('docs/reference/alerts.md matches the rules', t => {
  t.is(readFileSync(join(CHART, '../../docs/reference/alerts.md'), 'utf8'), alertsPage())
  t.is(readFileSync(RULES, 'utf8'), alertRules())
})

/** Tests the values for changes: publishing, the port for teams, encryption, a company's own NATS, and triggers. */
import test from 'ava'
import { type Manifest, OWN_SECRETS, only, podSpec, render, variables } from './chart.ts'
import { isPool, operatorPool } from './components.ts'

const TEAMS = [...OWN_SECRETS, 'changes.teams=true']
const COMPANY = 'changes.urls={tls://a:4222,tls://b:4222}'

const serverOf = (all: Manifest[]) => only(all, 'Deployment', 'server')
const urlOf = (all: Manifest[]) => variables(only(all, 'Deployment', 'operator')).TAVOLA_CLIENT_NATS
const natsPortOf = (all: Manifest[]) =>
  only(all, 'Service', 'tavola').spec.ports.find(({ name }: { name: string }) => name === 'nats')
const encrypts = async (...set: string[]) => variables(operatorPool(await render(...set))).TAVOLA_CHANGES_ENCRYPT
const extra = (name: string, value: string) => `extraEnv[0].name=${name},extraEnv[0].value=${value}`
const refuses = (message: RegExp) => ({ message })

/** Returns the variables for changes, without their common prefix. */
function settingsOf(workload: Manifest): Record<string, unknown> {
  const env: { name: string; value?: string; valueFrom?: object }[] = podSpec(workload).containers[0].env
  const own = env.filter(({ name }) => name.startsWith('TAVOLA_CHANGES_'))
  return Object.fromEntries(own.map(each => [each.name.replace('TAVOLA_CHANGES_', ''), each.value ?? each.valueFrom]))
}

/** Returns the Secret and its entry from which a pod gets this file. */
function sourceOf(workload: Manifest, path: unknown): string {
  type Volume = { name: string; secret: { secretName: string; items: { key: string; path: string }[] } }
  const { volumes, containers } = podSpec(workload)
  const [, folder, file] = /^(.*)\/(.*)$/.exec(String(path))!
  const mount = containers[0].volumeMounts.find(({ mountPath }: { mountPath: string }) => mountPath === folder)
  const { secret } = (volumes as Volume[]).find(({ name }) => name === mount.name)!
  return `${secret.secretName}/${secret.items.find(item => item.path === file)!.key}`
}

test('changes leave room for the logs, or go to a NATS of their own', async t => {
  const told = async (...set: string[]) => {
    const all = variables((await render('operator.enabled=false', ...set)).find(isPool)!)
    const names = ['TAVOLA_CHANGES_NATS', 'TAVOLA_CHANGES_RETENTION_HOURS', 'TAVOLA_CHANGES_RETENTION_MB']
    return names.map(name => all[name])
  }
  t.deepEqual(await told('nats.size=3Ti'), [undefined, '24', '1048576'])
  const own = ['changes.urls={nats://a:4222,nats://b:4222}', 'changes.retentionHours=48']
  t.deepEqual(await told(...own), ['nats://a:4222,nats://b:4222', '48', undefined])
  t.deepEqual(await told(...own, 'changes.size=2Gi'), ['nats://a:4222,nats://b:4222', '48', '2048'])
  await t.throwsAsync(render('changes.urls={tls://a:4222}'), { message: /tls.existingSecret/ })
  t.deepEqual(await told('nats.enabled=false', 'nats.urls={nats://a:4222}'), [undefined, '24', undefined])
})

test('without cluster access, the port stays closed and changes are published', async t => {
  for (const set of [[], OWN_SECRETS]) {
    const all = await render(...set)
    t.deepEqual([natsPortOf(all), urlOf(all)], [undefined, undefined])
    t.notRegex(JSON.stringify(only(all, 'NetworkPolicy', 'server')), /4222/)
    t.false('teams' in only(all, 'ConfigMap', 'settings').data!)
    t.deepEqual(settingsOf(serverOf(all)), { RETENTION_HOURS: '24' })
    t.deepEqual(settingsOf(operatorPool(all)), { RETENTION_HOURS: '24', RETENTION_MB: '6826' })
  }
})

test("one value opens the port to the API's clients, under a name of the API's certificate", async t => {
  const peers = 'networkPolicy.clients[0].podSelector.matchLabels.a=b,networkPolicy.regions[0].ipBlock.cidr=10.0.0.0/8'
  const all = await render(...TEAMS, peers, 'https.existingSecret=,certManager.enabled=true,changes.retentionHours=48')
  t.deepEqual(natsPortOf(all), { name: 'nats', port: 4222, targetPort: 'nats', protocol: 'TCP', appProtocol: 'tcp' })
  t.like(podSpec(serverOf(all)).containers[0].ports.at(-1), { name: 'nats', containerPort: 4222 })
  t.deepEqual(settingsOf(serverOf(all)), { PORT: '4222', RETENTION_HOURS: '48' })
  t.is(urlOf(all), 'tls://shop-tavola.data.svc:4222')
  t.true(only(all, 'Certificate', 'https').spec.dnsNames.includes(new URL(urlOf(all)!).hostname))
  t.is(only(all, 'ConfigMap', 'settings').data!.teams, 'true')
  const [clients, regions] = only(all, 'NetworkPolicy', 'server').spec.ingress
  t.deepEqual([clients.ports.at(-1).port, clients.from.at(-1)], [4222, { podSelector: { matchLabels: { a: 'b' } } }])
  t.deepEqual(regions.ports, [{ port: 8443, protocol: 'TCP' }])
  const [{ podSelector }, ...others] = only(all, 'NetworkPolicy', 'nats').spec.ingress[0].from
  t.like(serverOf(all).spec.template.metadata.labels, podSelector.matchLabels)
  t.deepEqual(others, [], 'teams do not reach NATS itself')
})

test('a port without TLS stays inside the cluster', async t => {
  t.is(urlOf(await render('changes.teams=true')), 'nats://shop-tavola.data.svc:4222')
  for (const type of ['LoadBalancer', 'NodePort']) {
    const exposed = `changes.teams=true,server.service.type=${type}`
    await t.throwsAsync(render(exposed), refuses(/changes.teams: .* without TLS/))
    t.regex(urlOf(await render(exposed, 'https.mode=optional,https.existingSecret=public'))!, /^tls:/)
  }
})

test('publishing can be turned off, but not under the port', async t => {
  const all = await render('changes.publish=false', COMPANY, 'changes.passwordSecret=login')
  for (const workload of [serverOf(all), operatorPool(all)]) {
    t.deepEqual(settingsOf(workload), { NATS: 'none', RETENTION_HOURS: '24' })
    t.notRegex(JSON.stringify(workload), /login/)
  }
  await t.throwsAsync(render(...TEAMS, 'changes.publish=false'), refuses(/changes.publish: .*changes.teams=false/))
})

test('changes are encrypted where only the port reads them', async t => {
  t.is(await encrypts(...TEAMS), 'yes')
  t.is(settingsOf((await render(...TEAMS, 'operator.enabled=false')).find(isPool)!).ENCRYPT, 'yes')
  t.is(await encrypts(...TEAMS, 'encryption.enabled=false'), undefined)
  t.is(await encrypts(...TEAMS, 'changes.encrypt=false'), undefined)
  t.is(await encrypts(...TEAMS, COMPANY, 'changes.encrypt=true'), 'yes')
  const forced = 'changes.encrypt=true'
  await t.throwsAsync(render(...OWN_SECRETS, forced), refuses(/changes.encrypt: .*changes.teams=true/))
  await t.throwsAsync(render('changes.teams=true', forced), refuses(/changes.encrypt: .*encryption.enabled=true/))
})

for (const value of [
  'changes.urls={nats://a:4222}',
  'nats.enabled=false,nats.urls={nats://a:4222}',
  'networkPolicy.natsClients[0].podSelector.matchLabels.app=reader',
  'networkPolicy.enabled=false',
  'networkPolicy.isolate=false',
  'encryption.outputKeySecret=output',
  extra('TAVOLA_CHANGES_NATS', 'nats://a:4222'),
  extra('TAVOLA_ENCRYPTION_OUTPUT_KEY_FILE', '/encryption/output'),
])
  test(`direct subscribers keep their messages beside the port: ${value}`, async t => {
    t.is(await encrypts(...TEAMS, value), undefined)
  })

test('a variable in extraEnv does not appear twice in the API servers', async t => {
  const { env } = podSpec(serverOf(await render(extra('TAVOLA_CHANGES_RETENTION_HOURS', 'own')))).containers[0]
  t.deepEqual(
    env.filter(({ name }: { name: string }) => name.includes('CHANGES')),
    [{ name: 'TAVOLA_CHANGES_RETENTION_HOURS', value: 'own' }],
  )
})

test("the Secrets for a company's NATS reach storage pods and the port", async t => {
  const workloadsOf = async (...set: string[]) => {
    const values = ['changes.teams=true', COMPANY, ...set]
    const [all, alone] = await Promise.all([render(...values), render(...values, 'operator.enabled=false')])
    return [serverOf(all), operatorPool(all), alone.find(isPool)!]
  }
  for (const workload of await workloadsOf('changes.passwordSecret=login,changes.caSecret=company')) {
    const settings = settingsOf(workload)
    t.is(settings.NATS, 'tls://a:4222,tls://b:4222')
    t.deepEqual(settings.NATS_USER, { secretKeyRef: { name: 'login', key: 'username' } })
    t.is(sourceOf(workload, settings.NATS_PASSWORD_FILE), 'login/password')
    t.is(sourceOf(workload, settings.NATS_CA), 'company/ca.crt')
    t.is(settings.NATS_CREDENTIALS, undefined)
  }
  for (const workload of await workloadsOf('changes.credentialsSecret=file')) {
    const { NATS_CREDENTIALS, ...others } = settingsOf(workload)
    t.is(sourceOf(workload, NATS_CREDENTIALS), 'file/user.creds')
    t.notRegex(Object.keys(others).join(), /NATS_/)
  }
  const withoutPort = serverOf(await render(COMPANY, 'changes.passwordSecret=login'))
  t.notRegex(JSON.stringify(withoutPort), /login/)
})

test("mistakes in the values for a company's NATS are refused", async t => {
  await t.throwsAsync(render('changes.caSecret=company'), refuses(/changes.urls: .*Set its URLs/))
  const both = 'changes.passwordSecret=login,changes.credentialsSecret=file'
  await t.throwsAsync(render(COMPANY, both), refuses(/either a password or a credentials file/))
  const logs = 'nats.enabled=false,nats.urls={tls://n:4222}'
  await t.throwsAsync(render(COMPANY, 'changes.caSecret=company', logs), refuses(/tls.existingSecret: https/))
  const login = 'changes.urls={nats://user:word@a:4222}'
  for (const value of ['changes.teams=true', 'changes.caSecret=company'])
    await t.throwsAsync(render(login, value), refuses(/Move it to changes.passwordSecret/))
  await t.notThrowsAsync(render(login), 'an existing installation may have it')
})

test('the quotas of the port reach the API servers', async t => {
  const all = await render('capacity.quotas.changes=500,capacity.quotas.consumers=7')
  t.like(variables(serverOf(all)), { TAVOLA_QUOTA_CHANGES: '500', TAVOLA_QUOTA_CONSUMERS: '7' })
})

test('trigger targets and access to signing Secrets are configurable', async t => {
  const set = ['triggers.functionEndpoint=http://functions:8080', 'triggers.hosts={a.example,*.b}']
  const all = await render(...set, 'triggers.existingSecret=key', 'operator.secretNamespaces={shop,data}')
  const server = only(all, 'Deployment', 'server')
  t.like(variables(server), {
    TAVOLA_FUNCTION_ENDPOINT: 'http://functions:8080',
    TAVOLA_TRIGGER_HOSTS: 'a.example,*.b',
  })
  t.regex(variables(server).TAVOLA_NATS!, /^nats:/)
  const secret = podSpec(server).containers[0].env.find(
    ({ name }: { name: string }) => name === 'TAVOLA_TRIGGER_SECRET',
  )
  t.deepEqual(secret.valueFrom, { secretKeyRef: { name: 'key', key: 'secret' } })
  const readers = all.filter(({ kind, metadata }) => kind === 'Role' && metadata.name.endsWith('-secrets'))
  t.deepEqual(readers.map(({ metadata }) => metadata.namespace).sort(), ['data', 'shop'])
  const read = JSON.stringify(only(await render('operator.accessKeys=false'), 'ClusterRole', 'operator'))
  t.true(read.includes('streamtriggers') && !read.includes('secrets'))
  await t.throwsAsync(render('triggers.functionEndpoint=functions'), { message: /functionEndpoint/ })
})

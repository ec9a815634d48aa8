/** Tests the values that connect an installation to other regions. */
import test from 'ava'
import { OWN_SECRETS, only, render } from './chart.ts'

const SECRET = 'globalTables.existingSecret=regions'
const REGIONS = 'networkPolicy.regions[0].ipBlock.cidr=198.51.100.0/24'

test('only the API servers get the peers, as a whole Secret that follows changes', async t => {
  const all = await render(...OWN_SECRETS, SECRET)
  const server = only(all, 'Deployment', 'server')
  const { containers, volumes } = server.spec.template.spec
  const named = (list: { name: string }[], name: string) => list.filter(each => each.name === name)
  t.deepEqual(named(containers[0].env, 'TAVOLA_PEERS'), [{ name: 'TAVOLA_PEERS', value: '/peers/peers.yaml' }])
  t.deepEqual(named(containers[0].volumeMounts, 'peers'), [{ name: 'peers', mountPath: '/peers', readOnly: true }])
  t.deepEqual(named(volumes, 'peers'), [{ name: 'peers', secret: { secretName: 'regions' } }])
  t.notRegex(JSON.stringify(all.filter(each => each !== server)), /TAVOLA_PEERS|"regions\\?"/)
})

test('other regions pass a restricted network policy on the HTTPS port, and calls to them are free', async t => {
  const clients = 'networkPolicy.clients[0].podSelector.matchLabels.app=shop'
  const { spec } = only(await render(...OWN_SECRETS, SECRET, REGIONS, clients), 'NetworkPolicy', 'server')
  t.deepEqual(spec.policyTypes, ['Ingress'])
  t.deepEqual(spec.ingress.slice(1), [
    { ports: [{ port: 8443, protocol: 'TCP' }], from: [{ ipBlock: { cidr: '198.51.100.0/24' } }] },
  ])
})

test('there are no peers by default', async t => {
  t.notRegex(JSON.stringify(await render()), /TAVOLA_PEERS/)
})

test('an API that peers could not call is refused', async t => {
  await t.throwsAsync(render(SECRET), { message: /other regions call the API with TLS/ })
  await t.throwsAsync(render(...OWN_SECRETS, SECRET, 'https.clientSecret=clients'), {
    message: /present no client certificate/,
  })
})

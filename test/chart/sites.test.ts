/** Tests the values for zones that are distant sites. */
import test from 'ava'
import { podSettingsOf } from '../../operator/specs/pod-settings.ts'
import { etcdTimeouts } from '../../server/base/network/network-timeouts.ts'
import { CHART, helm, type Manifest, manifestsOf, OPEN, only, render } from './chart.ts'

const SITES = 'sites.roundTripMs=100,sites.home=milan'

type Variable = { name: string; value?: string }

const container = ({ spec }: Manifest) => spec.template.spec.containers[0]
const valuesOf = (env: Variable[], name: string) => env.filter(each => each.name === name).map(({ value }) => value)

test('every process of Tavola is told the round trip, and the servers the home zone', async t => {
  const all = await render(SITES)
  const [server, operator] = ['server', 'operator'].map(name => container(only(all, 'Deployment', name)).env)
  const pods = podSettingsOf(JSON.parse(valuesOf(operator, 'TAVOLA_STORAGE_PODS')[0]!)).env
  const pool = container(only(await render(SITES, 'operator.enabled=false'), 'StatefulSet', 'pool')).env
  for (const env of [server, operator, pods, pool]) t.deepEqual(valuesOf(env, 'TAVOLA_ROUND_TRIP_MS'), ['100'])
  t.deepEqual(valuesOf(server, 'TAVOLA_HOME_ZONE'), ['milan'])
})

test('etcd has the timeouts that the leases expect', async t => {
  for (const roundTripMs of [0, 20, 100]) {
    const { command } = container(only(await render(`sites.roundTripMs=${roundTripMs}`), 'StatefulSet', 'etcd'))
    const { heartbeatMs, electionMs } = etcdTimeouts({ roundTripMs })
    const flags = command.filter((flag: string) => /heartbeat|election/.test(flag))
    t.deepEqual(flags, [`--heartbeat-interval=${heartbeatMs}`, `--election-timeout=${electionMs}`])
  }
})

test('NATS drops silent routes soon, and clients stay in their site', async t => {
  const all = await render(SITES)
  t.regex(JSON.stringify(only(all, 'ConfigMap', 'nats')), /cluster \{[^}]*ping_interval: \\"1s\\"\\n +ping_max: 2/)
  t.is(only(all, 'Service', 'tavola').spec.trafficDistribution, 'PreferSameZone')
  const older = manifestsOf(await helm(['template', 'shop', CHART, '--kube-version', '1.32.0'], [OPEN, SITES]))
  t.is(only(older, 'Service', 'tavola').spec.trafficDistribution, 'PreferClose')
})

test('none of this appears by default', async t => {
  t.notRegex(JSON.stringify(await render()), /TAVOLA_ROUND_TRIP|TAVOLA_HOME|ping_max|trafficDistribution/)
})

test('values that would not survive the loss of a site are refused', async t => {
  const wrong: Record<string, RegExp> = {
    'sites.roundTripMs=101': /\/sites\/roundTripMs/,
    'sites.home=a b': /\/sites\/home/,
    'nats.uniqueZones=false': /survive the loss of a site/,
    'nats.replicas=1': /survive the loss of a site/,
    'tables.replicas=1': /survive the loss of a site/,
  }
  for (const [value, message] of Object.entries(wrong)) await t.throwsAsync(render(SITES, value), { message })
})

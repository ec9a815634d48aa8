/**
 * Checks that the operator converges without duplicates despite crashes and API faults. Run it with
 * `npm run suite -- operator`.
 */
import { setTimeout as sleep } from 'node:timers/promises'
import test from 'ava'
import { KubeError } from '../../operator/kube/errors.ts'
import type { Request, Transport } from '../../operator/kube/transport.ts'
import type { Table } from '../../operator/resources/table.ts'
import { waitFor, waitForSuccess } from '../../scripts/harness/wait.ts'
import { type Kubernetes, startKubernetes } from '../kubernetes/kubernetes.ts'
import { type Installation, install, NAMESPACE } from './installation.ts'
import { KillSwitch } from './kill-switch.ts'
import { type OperatorSettings, type RunningOperator, runOperator } from './running.ts'

const TABLES = '/apis/tavola.dev/v1alpha1/namespaces/default/tables'
const PATIENCE_MS = 300_000

const SPEC = {
  attributeDefinitions: [{ attributeName: 'id', attributeType: 'S' }],
  keySchema: [{ attributeName: 'id', keyType: 'HASH' }],
  timeToLive: { attributeName: 'ttl', enabled: true },
  storage: { pool: 'small', size: '1Gi' },
  deletionPolicy: 'Delete',
}

let kubernetes: Kubernetes
let installation: Installation
const running = new Set<RunningOperator>()

test.before(async t => {
  t.timeout(PATIENCE_MS)
  kubernetes = await startKubernetes()
  installation = await install(kubernetes)
  // The pool is there before anything goes wrong.
  const operator = await run()
  await make('first')
  await ready('first')
  await end(operator)
})

test.after.always(async () => {
  for (const operator of running) await operator.close()
  await kubernetes?.stop()
})

const run = async (settings: OperatorSettings = {}) => {
  // After an outage of the API server, the nodes and with them etcd's Service may be unready for a while.
  await waitForSuccess('etcd reachable', async () => (await fetch(`${installation.etcd}/health`)).ok)
  const operator = await runOperator(kubernetes, installation, settings)
  running.add(operator)
  return operator
}
const end = async (operator: RunningOperator) => {
  running.delete(operator)
  await operator.close()
  // A killed operator has not released its lease. Do not wait for the expiry.
  await kubernetes.kubectl(['delete', 'lease', 'tavola-operator', '-n', NAMESPACE, '--ignore-not-found'])
}
const make = (name: string) =>
  kubernetes.client.create(TABLES, {
    apiVersion: 'tavola.dev/v1alpha1',
    kind: 'Table',
    metadata: { name },
    spec: SPEC,
  })
const isReady = ({ status, metadata }: Table) =>
  status?.conditions?.some(
    ({ type, status, observedGeneration }) =>
      type === 'Ready' && status === 'True' && observedGeneration === metadata.generation,
  ) ?? false
const ready = (name: string) =>
  waitForSuccess(`${name} ready`, async () => {
    const table = await kubernetes.client.get<Table>(`${TABLES}/${name}`)
    if (!isReady(table)) throw new Error(`Its conditions are ${JSON.stringify(table.status?.conditions)}.`)
  })
const anyLeft = async (prefix: string) =>
  (await kubernetes.client.list<Table>(TABLES)).some(({ metadata }) => metadata.name.startsWith(`${prefix}-`))
const remove = (name: string) => kubernetes.kubectl(['delete', 'table', name, '--wait=false'])

for (const isAfter of [false, true])
  test.serial(`killed at every step, ${isAfter ? 'after it was done' : 'before it is done'}`, async t => {
    const prefix = isAfter ? 'after' : 'before'
    let steps = 0
    for (let last = 1; ; last++) {
      const name = `${prefix}-${last}`
      const killSwitch = new KillSwitch(last, isAfter)
      await make(name)
      const operator = await run({ killSwitch })
      await waitForSuccess(
        'dead, or done',
        async () => killSwitch.isDead || isReady(await kubernetes.client.get<Table>(`${TABLES}/${name}`)),
      )
      const isOver = !killSwitch.isDead
      steps = last
      await end(operator)
      if (isOver || last >= 20) break
    }
    t.true(steps > 4, `${steps} steps`)
    const operator = await run()
    for (let last = 1; last <= steps; last++) await ready(`${prefix}-${last}`)
    for (let last = 1; last <= steps; last++) await remove(`${prefix}-${last}`)
    await end(operator)
    for (let last = 1; last <= 6; last++) {
      const killSwitch = new KillSwitch(last, isAfter)
      const dying = await run({ killSwitch })
      await waitForSuccess('dead, or done', async () => killSwitch.isDead || !(await anyLeft(prefix)))
      await end(dying)
    }
    const survivor = await run()
    await waitFor(
      'all Tables are gone',
      () => anyLeft(prefix),
      isLeft => !isLeft,
    )
    await end(survivor)
  })

test.serial('of two operators one works, and the other one takes over', async t => {
  const [first, second] = [new KillSwitch(), new KillSwitch()]
  const operators = [await run({ killSwitch: first }), await run({ killSwitch: second })]
  await make('two')
  await ready('two')
  const [working, waiting] = first.effects > 0 ? [first, second] : [second, first]
  t.is(waiting.effects, 0)
  working.kill()
  await make('two-more')
  await ready('two-more')
  t.true(waiting.effects > 0)
  for (const operator of operators) await end(operator)
})

test.serial('the operator survives an outage of the Kubernetes API', async t => {
  // The API server's own start takes a while on a busy machine.
  const electionSeconds = 60
  let operator = await run({ electionSeconds })
  await make('cut-1')
  await ready('cut-1')
  await kubernetes.control('stop', 'apiserver')
  await sleep(5000)
  t.false(operator.isLost(), 'its lease is longer than that')
  await kubernetes.control('start', 'apiserver')
  await waitForSuccess('there', async () => {
    // An earlier attempt may have succeeded without a response.
    await make('cut-2').catch(() => undefined)
    return Boolean(await kubernetes.client.get(`${TABLES}/cut-2`))
  })
  if (operator.isLost()) {
    // Its process ends then, and Kubernetes starts another one.
    t.log('the lease was lost meanwhile')
    await end(operator)
    operator = await run({ electionSeconds })
  }
  await ready('cut-2')
  await end(operator)
})

test.serial('the operator converges despite conflicts, throttling and lost responses', async t => {
  const storm = new Storm()
  const operator = await run({ through: storm.through })
  for (const kind of ['409', '429', 'lost'] as const) {
    storm.kind = kind
    storm.struck = 0
    const names = Array.from({ length: 4 }, (_, i) => `storm-${kind}-${i}`)
    for (const name of names) await make(name)
    for (const name of names) await ready(name)
    t.true(storm.struck > 0, kind)
  }
  storm.kind = undefined
  await end(operator)
})

/**
 * Fails every second write to each path, except for Leases. A write whose response is lost is still applied. With one
 * count for all paths, all failures could fall on one object, whose backoff would grow to minutes.
 */
class Storm {
  kind: '409' | '429' | 'lost' | undefined
  struck = 0
  readonly #counts = new Map<string, number>()

  readonly through = (real: Transport): Transport => ({
    send: async (request: Request) => {
      const { method, path } = request
      if (!this.kind || method === 'GET' || path.includes('/leases')) return real.send(request)
      const count = this.#counts.get(path) ?? 0
      this.#counts.set(path, count + 1)
      if (count % 2 === 1) return real.send(request)
      this.struck += 1
      if (this.kind === '409') throw new KubeError(409, 'Conflict', 'the object has been modified')
      if (this.kind === '429') throw new KubeError(429, 'TooManyRequests', 'too many requests', 300)
      await real.send(request)
      throw new KubeError(0, 'NoAnswer', 'the answer was lost')
    },
    lines: (path, query, signal) => real.lines(path, query, signal),
  })
}

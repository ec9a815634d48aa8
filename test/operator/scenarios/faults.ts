/** Checks that the operator converges without duplicates despite crashes and API faults. */

import { setTimeout as sleep } from 'node:timers/promises'
import test from 'ava'
import type { Connection } from '../../../operator/kube/connection.ts'
import { KubeError } from '../../../operator/kube/errors.ts'
import type { Table } from '../../../operator/resources/table.ts'
import { waitFor, waitForSuccess } from '../../../scripts/harness/wait.ts'
import { isRefused } from '../../kubernetes/client.ts'
import type { Cluster } from '../cluster.ts'
import { KillSwitch } from '../kill-switch.ts'
import type { OperatorSettings } from '../running.ts'

const TABLES = '/apis/tavola.dev/v1beta1/namespaces/default/tables'

const SPEC = {
  attributeDefinitions: [{ attributeName: 'id', attributeType: 'S' }],
  keySchema: [{ attributeName: 'id', keyType: 'HASH' }],
  timeToLive: { attributeName: 'ttl', enabled: true },
  storage: { pool: 'small', size: '1Gi' },
  deletionPolicy: 'Delete',
}

const isReady = ({ status, metadata }: Table) =>
  status?.conditions?.some(
    ({ type, status, observedGeneration }) =>
      type === 'Ready' && status === 'True' && observedGeneration === metadata.generation,
  ) ?? false

function tablesOf(cluster: Cluster) {
  const get = (name: string) => cluster.kubernetes.client.get<Table>(`${TABLES}/${name}`)
  const make = (name: string) =>
    cluster.kubernetes.client.create(TABLES, {
      apiVersion: 'tavola.dev/v1beta1',
      kind: 'Table',
      metadata: { name },
      spec: SPEC,
    })
  const ready = (name: string) =>
    waitForSuccess(`${name} ready`, async () => {
      const table = await get(name)
      if (!isReady(table)) throw new Error(`Its conditions are ${JSON.stringify(table.status?.conditions)}.`)
    })
  const anyLeft = async (prefix: string) =>
    (await cluster.kubernetes.client.list<Table>(TABLES)).some(({ metadata }) => metadata.name.startsWith(`${prefix}-`))
  const remove = (name: string) => cluster.kubernetes.client.remove(`${TABLES}/${name}`)
  return { get, make, ready, anyLeft, remove }
}

/** `steps` has the numbers of the side effects at which an operator is killed. A creation has at least four. */
export function testCrashes(cluster: Cluster, steps: { creation: number[]; deletion: number[] }): void {
  const { get, make, ready, anyLeft, remove } = tablesOf(cluster)

  test.serial('a Table creates its named pool before anything goes wrong', async t => {
    await cluster.replaceOperator()
    await make('first')
    await t.notThrowsAsync(ready('first'))
  })

  for (const isAfter of [false, true])
    test.serial(
      `Tables are created and deleted by operators that are killed ${isAfter ? 'after' : 'before'} a step`,
      async t => {
        const prefix = isAfter ? 'after' : 'before'
        /** Runs an operator until it is killed or done, and returns whether it was killed. */
        const killAt = async (step: number, isDone: () => Promise<boolean>) => {
          const killSwitch = new KillSwitch(step, isAfter)
          await cluster.addOperator({ killSwitch })
          await waitForSuccess('dead, or done', async () => killSwitch.isDead || (await isDone()))
          const { isDead } = killSwitch
          await cluster.endOperators()
          return isDead
        }
        const areGone = async () => !(await anyLeft(prefix))

        await cluster.endOperators()
        const names: string[] = []
        let lastKill = 0
        for (const step of steps.creation) {
          const name = `${prefix}-${step}`
          names.push(name)
          await make(name)
          if (!(await killAt(step, async () => isReady(await get(name))))) break
          lastKill = step
        }
        t.true(lastKill >= 4, `The last kill was at step ${lastKill}.`)
        await cluster.addOperator()
        for (const name of names) await ready(name)
        await cluster.endOperators()

        for (const name of names) await remove(name)
        for (const step of steps.deletion) await killAt(step, areGone)
        await cluster.addOperator()
        await waitFor('all Tables are gone', areGone)
      },
    )
}

export function testFaults(cluster: Cluster): void {
  const { make, ready } = tablesOf(cluster)

  test.serial('of two operators one works, and the other one takes over', async t => {
    const [first, second] = [new KillSwitch(), new KillSwitch()]
    await cluster.replaceOperator({ killSwitch: first })
    await cluster.addOperator({ killSwitch: second })
    await make('two')
    await ready('two')
    const [working, waiting] = first.effects > 0 ? [first, second] : [second, first]
    t.is(waiting.effects, 0)
    working.kill()
    await make('two-more')
    await ready('two-more')
    t.true(waiting.effects > 0)
  })

  test.serial('the operator converges despite conflicts, throttling and lost responses', async t => {
    const storm = new Storm()
    await cluster.replaceOperator({ through: storm.through })
    for (const kind of ['409', '429', 'lost'] as const) {
      storm.kind = kind
      storm.struck = 0
      const names = Array.from({ length: 4 }, (_, i) => `storm-${kind}-${i}`)
      for (const name of names) await make(name)
      for (const name of names) await ready(name)
      t.true(storm.struck > 0, kind)
    }
    storm.kind = undefined
  })
}

/** Nodes and Services may be unready after this test, so it must be the last one on its cluster. */
export function testOutage(cluster: Cluster, settings: OperatorSettings): void {
  const { get, make, ready } = tablesOf(cluster)

  test.serial('the operator survives an outage of the Kubernetes API', async t => {
    // The API server's own start takes a while on a busy machine.
    const run = () => cluster.replaceOperator({ ...settings, electionSeconds: 60 })
    const operator = await run()
    await make('cut-1')
    await ready('cut-1')
    await cluster.kubernetes.control('stop', 'apiserver')
    await sleep(5000)
    t.false(operator.isLost(), 'its lease is longer than that')
    await cluster.kubernetes.control('start', 'apiserver')
    await waitForSuccess('there', async () => {
      // An earlier attempt may have succeeded without a response.
      await make('cut-2').catch(error => {
        if (!isRefused(error, 409)) throw error
      })
      return Boolean(await get('cut-2'))
    })
    if (operator.isLost()) {
      // Its process ends then, and Kubernetes starts another one.
      t.log('the lease was lost meanwhile')
      await run()
    }
    await ready('cut-2')
  })
}

/**
 * Fails every second write to each path, except for Leases. A write whose response is lost is still applied. With one
 * count for all paths, all failures could fall on one object, whose backoff would grow to minutes.
 */
class Storm {
  kind: '409' | '429' | 'lost' | undefined
  struck = 0
  readonly #counts = new Map<string, number>()

  readonly through = (real: Connection): Connection => ({
    ...real,
    send: async request => {
      const [method, path] = [request.getHttpMethod(), new URL(request.getUrl()).pathname]
      if (!this.kind || method === 'GET' || path.includes('/leases')) return real.send(request)
      const count = this.#counts.get(path) ?? 0
      this.#counts.set(path, count + 1)
      if (count % 2 === 1) return real.send(request)
      this.struck += 1
      if (this.kind === '409') throw new KubeError(409, 'Conflict', 'the object has been modified')
      if (this.kind === '429') throw new KubeError(429, 'TooManyRequests', 'too many requests', 300)
      await (await real.send(request)).body.text()
      throw new KubeError(0, 'NoAnswer', 'the answer was lost')
    },
  })
}

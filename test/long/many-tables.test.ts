/**
 * Measures the operator's cost per Table for 40 accounts in the central pool. Run it with
 * `npm run suite -- many-tables`; TAVOLA_TEST_TABLES sets the count. CPU time and heap include the test itself, which
 * runs in the operator's process.
 */
import { setTimeout as sleep } from 'node:timers/promises'
import { setFlagsFromString } from 'node:v8'
import { runInNewContext } from 'node:vm'
import test from 'ava'
import type { Table } from '../../operator/resources/table.ts'
import { waitFor } from '../../scripts/harness/wait.ts'
import { type Kubernetes, startKubernetes } from '../kubernetes/kubernetes.ts'
import { type Installation, install, NAMESPACE } from '../operator/installation.ts'
import { KillSwitch } from '../operator/kill-switch.ts'
import { type RunningOperator, runOperator } from '../operator/running.ts'

const API = '/apis/tavola.dev/v1beta1'
const NAMESPACES = 40
const COUNT = Number(process.env.TAVOLA_TEST_TABLES ?? 1000)
/** After this time, no more Tables are created and the results so far are reported. */
const BUDGET_MS = Number(process.env.TAVOLA_TEST_MINUTES ?? 25) * 60_000
const PATIENCE_MS = 600_000
const REST_MS = 20_000
const POLL_MS = 4000

/** The cost of one step, per Table created in it. */
type Mark = {
  tables: number
  seconds: number
  kubernetes: number
  dynamodb: number
  processorMs: number
  megabytes: number
}

let kubernetes: Kubernetes
let installation: Installation
let operator: RunningOperator | undefined

test.before(async t => {
  t.timeout(PATIENCE_MS)
  kubernetes = await startKubernetes()
  installation = await install(kubernetes, 1, 'required')
  for (let i = 0; i < NAMESPACES; i++)
    await kubernetes.client.create('/api/v1/namespaces', { metadata: { name: `team-${i}` } })
})

test.after.always(async () => {
  await operator?.close()
  await kubernetes?.stop()
})

test(`${COUNT} Tables of ${NAMESPACES} namespaces share one pool`, async t => {
  t.timeout(BUDGET_MS + 2 * PATIENCE_MS)
  const killSwitch = new KillSwitch()
  operator = await runOperator(kubernetes, installation, { killSwitch, poolNodes: 3 })
  const make = (i: number) =>
    kubernetes.client.create(`${API}/namespaces/team-${i % NAMESPACES}/tables`, {
      ...{
        apiVersion: 'tavola.dev/v1beta1',
        kind: 'Table',
        metadata: { name: `many-${Math.floor(i / NAMESPACES)}` },
      },
      spec: {
        attributeDefinitions: [{ attributeName: 'id', attributeType: 'S' }],
        keySchema: [{ attributeName: 'id', keyType: 'HASH' }],
        replicas: 1,
      },
    })
  await make(0)
  await settled(1)
  await kubernetes.ready(NAMESPACE, 'tavola.dev/workload=default-pool', 3, PATIENCE_MS)
  const collect = collector()
  const start = performance.now()
  const end = start + BUDGET_MS
  const marks: Mark[] = []
  const steps = [100, 250, 500, 750, 1000].filter(step => step < COUNT)
  let made = 1
  for (const step of [...steps, COUNT]) {
    if (performance.now() > end) break
    const [before, began, processor] = [counts(), performance.now(), process.cpuUsage()]
    const fresh = step - made
    for (; made < step; made++) await make(made)
    await settled(made)
    const { user, system } = process.cpuUsage(processor)
    collect()
    marks.push({
      tables: made,
      seconds: (performance.now() - began) / 1000 / fresh,
      kubernetes: (counts().kubernetes - before.kubernetes) / fresh,
      dynamodb: (counts().dynamodb - before.dynamodb) / fresh,
      processorMs: (user + system) / 1000 / fresh,
      megabytes: process.memoryUsage().heapUsed / 2 ** 20,
    })
    console.log(
      JSON.stringify(marks.at(-1), (_, value) => (typeof value === 'number' ? Number(value.toFixed(2)) : value)),
    )
  }
  const seconds = Math.round((performance.now() - start) / 1000)
  t.log(`${made} Tables were ready after ${seconds} s and these requests: ${JSON.stringify(counts())}`)
  t.is((await kubernetes.client.list('/apis/apps/v1/statefulsets')).length, 1)
  const [atRest, processor] = [counts(), process.cpuUsage()]
  await sleep(REST_MS)
  const perSecond = (n: number) => (n / (REST_MS / 1000)).toFixed(2)
  const { user, system } = process.cpuUsage(processor)
  t.log(
    `${made} at rest, a second: ${perSecond(counts().kubernetes - atRest.kubernetes)} requests to Kubernetes, ` +
      `${perSecond(counts().dynamodb - atRest.dynamodb)} to the DynamoDB API, ${perSecond((user + system) / 1000)} ms of a processor`,
  )
  t.is(made, COUNT, 'all Tables were created within TAVOLA_TEST_MINUTES')
  const [first, last] = [marks[0]!, marks.at(-1)!]
  t.true(last.kubernetes < first.kubernetes * 1.5 + 1, 'as many requests for each of many as for each of few')
  t.true(last.dynamodb < first.dynamodb * 1.5 + 1, 'to the DynamoDB API, too')
  const perTable = (last.megabytes - first.megabytes) / Math.max(1, last.tables - first.tables)
  t.true(perTable < 0.2, `${(perTable * 1024).toFixed(0)} KB of memory for each`)

  function counts() {
    const kubernetes = [...killSwitch.requests.values()].reduce((sum, n) => sum + n, 0)
    return { kubernetes, dynamodb: killSwitch.calls }
  }

  async function settled(wanted: number): Promise<void> {
    const isReady = ({ status }: Table) =>
      status?.conditions?.some(({ type, status }) => type === 'Ready' && status === 'True')
    const countReady = async () => (await kubernetes.client.list<Table>(`${API}/tables`)).filter(isReady).length
    const pace = { limitMs: PATIENCE_MS, pauseMs: POLL_MS }
    // The time limit starts anew with each progress.
    for (let most = 0; most < wanted; ) {
      await sleep(POLL_MS)
      most = await waitFor(`more than ${most} of ${wanted} are ready`, countReady, ready => ready > most, pace)
    }
  }
})

/** Returns a function that runs the garbage collector. */
function collector(): () => void {
  setFlagsFromString('--expose-gc')
  return runInNewContext('gc') as () => void
}

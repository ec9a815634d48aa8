/** Several processes behind one port, and the policy that chooses their number. */
import test from 'ava'
import { scrape } from '../../scripts/harness/metrics.ts'
import { spawnTavola } from '../../scripts/harness/process.ts'
import { eventually } from '../../scripts/harness/wait.ts'
import { idleSeconds, type Load } from '../../server/main/workers/load.ts'
import { excessConnections, nextMainWeight, requestDemand, ScalingPolicy } from '../../server/main/workers/scaling.ts'
import { connect, drop, makeTable } from '../api/api.ts'
import { tempFolder } from '../helpers/temp.ts'

test('three processes act as one server, replace a crashed process and stop on one Ctrl-C', async t => {
  const args = ['--processes=3', '--log-level=debug', '--data-dir', await tempFolder(t)]
  const tavola = await spawnTavola(args, { detached: true })
  t.teardown(() => tavola.kill('SIGKILL'))
  const children = (message: string): number[] =>
    tavola
      .stderr()
      .split('\n')
      .slice(0, -1)
      .map(line => JSON.parse(line))
      .filter(({ msg }) => msg === message)
      .map(({ child }) => child)
  const clients = Array.from({ length: 6 }, () => connect(tavola.endpoint))
  for (const { db } of clients) await db.listTables({})
  t.is(await eventually(async () => new Set(children('request')).size, 3), 3, 'every process has a client')

  const TableName = 'Shared'
  for (const [round, writer] of clients.slice(0, 3).entries()) {
    if (round > 0) await drop(writer.db, TableName)
    for (const { db } of clients) t.deepEqual((await db.listTables({})).TableNames, [])
    await makeTable(writer.db, { name: TableName, key: 'pk:N', global: { byG: { key: 'g:S' } } })
    for (const [pk, { docs }] of clients.entries()) {
      await writer.docs.put({ TableName, Item: { pk, g: 'g' } })
      t.is((await docs.scan({ TableName, IndexName: 'byG' })).Count, pk + 1)
    }
  }

  const started = () => children('a request process has started')
  const [first] = started()
  // A stopped process cannot learn of a change, so the answer must wait for it.
  const ofMain = clients[children('request').indexOf(undefined as never)]!
  process.kill(first!, 'SIGSTOP')
  const change = ofMain.db.updateTable({ TableName, DeletionProtectionEnabled: true })
  const early = await Promise.race([change, new Promise(resolve => setTimeout(resolve, 200, 'waiting'))])
  process.kill(first!, 'SIGCONT')
  t.is(early, 'waiting')
  await change
  for (const { db } of clients) t.true((await db.describeTable({ TableName })).Table!.DeletionProtectionEnabled)

  const figures = async () => {
    const metrics = await scrape(tavola.endpoint)
    const scans = metrics.value('tavola_successful_request_latency_seconds_count', {
      operation: 'Scan',
      table: TableName,
    })
    return [metrics.value('tavola_processes'), scans]
  }
  t.deepEqual(await eventually(figures, [3, 6]), [3, 6])
  process.kill(first!, 'SIGKILL')
  t.is(await eventually(async () => started().length, 3), 3)
  t.deepEqual(await eventually(figures, [3, 6]), [3, 6])

  process.kill(-tavola.pid, 'SIGINT')
  t.deepEqual(await tavola.exit, { code: 0, signal: null })
  t.is(children('a request process has stopped').length, 2)
})

const load = (busy: number, connections = 32, rate = 0, cores = busy): Load => ({ busy, cores, rate, connections })

/** Runs the policy on a machine with `cores` unused cores. Returns the number of processes after each second. */
function simulate(
  policy: ScalingPolicy,
  seconds: number,
  cores: number,
  rate: (processes: number) => number,
  busy = 1,
): number[] {
  return Array.from({ length: seconds }, () => {
    const count = policy.target
    const used = Math.min(cores, count * busy)
    const loads = Array(count).fill(load(busy, 32, rate(count) / count, used / count))
    policy.observe(loads, cores - used, requestDemand(loads))
    return policy.target
  })
}

test('auto grows to the limit while throughput rises, and shrinks when idle', t => {
  const policy = new ScalingPolicy(6)
  t.deepEqual([...new Set(simulate(policy, 60, 16, count => count * 1000))], [1, 2, 4, 6])
  t.deepEqual([...new Set(simulate(policy, 31, 16, () => 10, 0.01))], [6, 1])
})

test('auto adds no process without a free core, and gives up cores that other programs take', t => {
  const policy = new ScalingPolicy(2)
  t.is(Math.max(...simulate(policy, 100, 1.4, count => count * 1000)), 1)
  t.is(simulate(policy, 20, 2, count => count * 1000).at(-1), 2)
  t.is(simulate(policy, 4, 1.1, () => 900).at(-1), 1)
})

test('auto undoes an increase that does not help and tries less and less often', t => {
  const counts = simulate(new ScalingPolicy(8), 3600, 8, () => 1000)
  t.is(Math.max(...counts), 2)
  t.is(counts.filter(count => count === 2).length, 6 * 7)
})

test('connections move away from saturated processes only', t => {
  t.deepEqual(excessConnections(1, [load(1, 64), load(0, 0)]), [32, 0])
  t.deepEqual(excessConnections(1, [load(0.5, 64), load(0, 0)]), [0, 0])
  t.deepEqual(excessConnections(0, [load(1, 4), load(1, 60)]), [4, 0])
  t.deepEqual([nextMainWeight(0.5, [load(1), load(0.5)]), nextMainWeight(0.5, [load(0.5), load(1)])], [0.25, 0.75])
})

test('only the CPUs that the process may use count as idle', t => {
  const stat = 'cpu  2 2 2 800 50 0\ncpu0 1 1 1 700 0 0\ncpu1 1 1 1 100 50 0\n'
  t.is(idleSeconds(stat, 'Name:\tnode\nCpus_allowed:\t00000000,00000002\n'), 1.5)
})

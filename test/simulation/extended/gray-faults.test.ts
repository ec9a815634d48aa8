/** Leadership leaves a node that is alive but sick, and the status names it. */

import test, { type ExecutionContext } from 'ava'
import { HOLD_MS } from '../../../server/base/load/outliers.ts'
import { leaderKey } from '../../../server/cluster/state/records.ts'
import { CONTROLLER_ELECTION, SYMPTOMS, TABLES } from '../../../server/ports/metadata/keys.ts'
import { someCases } from '../../helpers/cases.ts'
import type { FaultStep } from '../fault.ts'
import { cutsOf, inject } from '../faults.ts'
import { TABLE } from '../requests.ts'
import { type SteadyLoad, underSteadyLoad } from '../steady-load.ts'

const [RECOVERY_MS, REQUEST_MS, FAULT_MS] = [15_000, 400, 60_000]

type Step = Omit<FaultStep, 'at' | 'ms'>
type Scenario = [title: string, run: (t: ExecutionContext) => Promise<void>]

/** The last lines of this file declare some of these as tests. */
const scenarios: Scenario[] = []
const scenario = (...declared: Scenario): void => void scenarios.push(declared)

function begin({ world }: SteadyLoad, step: Step, ms: number): void {
  inject(world, { at: 0, ms, ...step }, (after, task) => void world.time.after(after, task))
}

function controllerOf({ world: { metadata } }: SteadyLoad): string {
  const lease = metadata.entries.get(CONTROLLER_ELECTION)!.value
  return JSON.parse(metadata.entries.get(SYMPTOMS + lease)!.value).server
}

function causesOn({ world, driver }: SteadyLoad, server: string): string[] {
  const { problems } = driver.settle('the status is read', world.servers.get(server)!.status())
  return problems.filter(({ causedBy }) => !causedBy).map(({ reason, what, doing }) => `${reason}: ${what}; ${doing}`)
}

const MOVED = 'Tavola has moved its leaderships'

/** The server s0 is the controller. */
const CASES: [title: string, step: Step, causes: RegExp[]][] = [
  ['no server can call a node', { kind: 'node uncallable', node: 'n0' }, [/^NodeUnresponsive: n0 /]],
  ['one server cannot call a node', { kind: 'link down', node: 'n0', other: 's1' }, [/^LinkDown: s1 cannot call n0/]],
  [
    'the controller cannot call a node',
    { kind: 'link down', node: 'n1', other: 's0' },
    [/^LinkDown: s0 cannot call n1/],
  ],
  ['a node gets a tenth of its CPU', { kind: 'node starved', node: 'n0' }, [/^ProcessStarved: n0 /]],
  ['a request thread blocks', { kind: 'thread blocks', node: 'n2' }, [/^ProcessStarved: n2 /]],
  ['a disk is slow', { kind: 'disk slow', node: 'n0' }, [/^FileSyncSlow: the disk of n0 /]],
  ['a leader is cut off from the log', { kind: 'log connection lost', node: 'n0' }, [/^LogUnreachable: n0 /]],
  [
    'two zones are separated',
    { kind: 'zones separated', node: 'n0' },
    [/^LinkDown: s1 cannot call n0/, /^LinkDown: s0 cannot call n1/],
  ],
]

for (const [title, step, causes] of CASES)
  scenario(`requests succeed again within 15 s if ${title}`, async t => {
    const failures = await underSteadyLoad({ seed: 1 }, load => {
      const begunAt = load.world.time.now
      t.is(controllerOf(load), 's0')
      begin(load, step, FAULT_MS)
      load.pass(RECOVERY_MS)
      const told = causesOn(load, 's0')
      t.deepEqual(causesOn(load, 's1'), told)
      t.is(told.length, causes.length, told.join())
      for (const [i, cause] of causes.entries()) t.regex(told[i]!, cause)
      t.true(told.every(text => text.includes(MOVED)))
      load.pass(begunAt + FAULT_MS + RECOVERY_MS - load.world.time.now)
      const { at = begunAt } = load.missed(begunAt, begunAt + FAULT_MS, REQUEST_MS).at(-1) ?? {}
      t.log(`the last slow or failed request began after ${Math.round(at - begunAt)} ms`)
      t.deepEqual(load.missed(begunAt + RECOVERY_MS, begunAt + FAULT_MS, REQUEST_MS), [])
      for (const text of causesOn(load, 's1')) t.regex(text, /^NodeRecovering: /)
      t.throws(() => load.untilLeadersAreBack(HOLD_MS.first - RECOVERY_MS - 1000))
      load.untilLeadersAreBack()
      t.deepEqual(causesOn(load, 's0'), [])
      t.is(load.everImpaired.size, causes.length)
    })
    t.deepEqual(failures, [])
  })

scenario('an isolated controller resigns, and its successor rescues the partitions of a sick node', async t => {
  const failures = await underSteadyLoad({ seed: 2 }, load => {
    const begunAt = load.world.time.now
    begin(load, { kind: 'server isolated', node: 's0' }, FAULT_MS)
    begin(load, { kind: 'node starved', node: 'n1' }, FAULT_MS)
    load.pass(2 * RECOVERY_MS)
    t.is(controllerOf(load), 's1')
    const missed = load.missed(begunAt + RECOVERY_MS, begunAt + 2 * RECOVERY_MS - 1000, REQUEST_MS)
    t.deepEqual([...new Set(missed.map(({ server }) => server))], ['s0'])
    const told = causesOn(load, 's0')
    t.deepEqual(causesOn(load, 's1'), told)
    t.regex(told.join('\n'), /^ProcessStarved: n1 .*\nLinkDown: s0 cannot call most storage nodes[^\n]*$/)
  })
  t.deepEqual(failures, [])
})

scenario('an isolated server becomes the controller when the other one dies', async t => {
  const failures = await underSteadyLoad({ seed: 6 }, load => {
    begin(load, { kind: 'server isolated', node: 's0' }, RECOVERY_MS + 5000)
    load.pass(RECOVERY_MS)
    t.is(controllerOf(load), 's1')
    load.world.killServer('s1')
    load.pass(RECOVERY_MS)
    t.is(controllerOf(load), 's0')
  })
  t.deepEqual(failures, [])
})

/** From now on, whichever node leads the only partition uses `cores`, and stands still for most of each second. */
function overloadLeader({ world }: SteadyLoad, id: string, cores: number, node?: string): void {
  const { time, metadata } = world
  const second = () => {
    const process = world.process(node ?? JSON.parse(metadata.entries.get(id)?.value ?? '{}').node)
    process?.freeze()
    time.after(850, () => {
      if (process) process.cpuMs += 1000 * cores
      process?.thaw()
    })
    time.after(1000, second)
  }
  second()
}

/** Returns the successive leaders of the overloaded partition. */
async function leadersOfOverload(t: ExecutionContext, cpuLimit: number, cores: number, isOwnFault = false) {
  let successive: string[] = []
  const failures = await underSteadyLoad({ seed: 7, partitions: 1 }, load => {
    const { world, leaders } = load
    const [{ id }] = JSON.parse(world.metadata.list(TABLES).at(-1)!.value).partitions
    const key = leaderKey(id)
    world.cpuLimit = cpuLimit
    load.pass(10_000)
    overloadLeader(load, key, cores, isOwnFault ? leaders.get(key)!.at(-1) : undefined)
    load.pass(isOwnFault ? RECOVERY_MS : 300_000)
    successive = leaders.get(key)!
  })
  t.deepEqual(failures, [])
  return successive
}

scenario('a leader that uses up the same CPU limit as its peers have keeps its partition', async t => {
  t.is((await leadersOfOverload(t, 0.15, 0.15)).length, 1)
})

scenario('a leader that gets far less than its CPU limit loses its partition', async t => {
  // Both partitions of n0 go to n1 at once, and the balance of the leaders then passes one of them on.
  t.regex((await leadersOfOverload(t, 1, 0.15, true)).join(), /^n0,n1(,n2)?$/)
})

scenario('without known limits, a partition stops moving once its mark has followed it', async t => {
  t.is((await leadersOfOverload(t, Number.POSITIVE_INFINITY, 0.15)).length, 3)
})

for (const kind of ['node uncallable', 'node starved', 'process freezes'] as const)
  scenario(`a fault that comes and goes for five minutes moves a leadership at most four times: ${kind}`, async t => {
    const failures = await underSteadyLoad({ seed: 3 }, load => {
      for (let round = 0; round < 15; round++) {
        begin(load, { kind, node: 'n0' }, 10_000)
        load.pass(20_000)
      }
      load.untilLeadersAreBack()
      const moves = Math.max(...load.leaders.values().map(({ length }) => length - 1))
      t.true(moves >= 2 && moves <= 4, `${moves} moves`)
    })
    t.deepEqual(failures, [])
  })

scenario('nothing moves if most disks are slow, but the status names them', async t => {
  const failures = await underSteadyLoad({ seed: 4 }, load => {
    for (const node of ['n0', 'n1']) begin(load, { kind: 'disk slow', node }, FAULT_MS)
    load.pass(2 * RECOVERY_MS)
    t.true(load.leaders.values().every(({ length }) => length === 1))
    t.regex(causesOn(load, 's1').join('\n'), /^FileSyncSlow: the disk of n0 .*keeps.*\nFileSyncSlow: the disk of n1 /)
  })
  t.deepEqual(failures, [])
})

scenario('nothing is marked between distant sites, during a split or by a rolling restart', async t => {
  const failures = await underSteadyLoad({ seed: 5, roundTripMs: 300 }, load => {
    const { world, driver } = load
    for (const a of ['n0', 's0', 'n1', 's1']) world.network.slow(a, 'n2', 150)
    for (const a of ['n0', 's0']) for (const b of ['n1', 's1']) world.network.slow(a, b, 40)
    driver.settle(
      'a split begins',
      world.reshard(TABLE, table => cutsOf(table, 'split', 2)),
    )
    driver.awaitRecovery()
    for (const node of ['n0', 'n1', 'n2']) {
      driver.settle('a node stops', world.stopNode(node))
      load.pass(2000)
      world.startNode(node)
      load.pass(10_000)
    }
    t.is(world.metadata.list('tables/').flatMap(({ value }) => JSON.parse(value).partitions).length, 4)
    t.deepEqual([...load.everImpaired], [])
  })
  t.deepEqual(failures, [])
})

for (const [title, run] of someCases(scenarios, 6)) test.serial(title, run)

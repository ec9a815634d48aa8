/** The planner preserves redundancy, terminates, and leaves the cluster balanced. */
import test from 'ava'
import { holdersOf } from '../../../server/cluster/state/records.ts'
import fc from '../../helpers/fast-check.ts'
import { Model } from './model.ts'

const ZONES = ['x', 'y', 'z']
type Event = { kind: 'kill' | 'revive' | 'drain' | 'undrain' | 'join' | 'wait'; pick: number }

const anyEvent: fc.Arbitrary<Event> = fc.record({
  kind: fc.constantFrom('kill', 'revive', 'drain', 'undrain', 'join', 'wait', 'wait'),
  pick: fc.nat(1000),
})
const anyCase = fc.record({
  zones: fc.array(fc.constantFrom(...ZONES), { minLength: 3, maxLength: 7 }),
  partitions: fc.integer({ min: 1, max: 14 }),
  wished: fc.integer({ min: 1, max: 4 }),
  places: fc.infiniteStream(fc.nat(1000)),
  events: fc.array(anyEvent, { maxLength: 25 }),
})

function make(zones: string[], partitions: number, wished: number, places: Iterator<number>): Model {
  const model = new Model(wished)
  for (const [i, zone] of zones.entries()) model.add(`n${i}`, zone)
  for (let p = 0; p < partitions; p++) {
    const names = [...model.nodes.keys()]
    const count = 1 + (places.next().value! % Math.min(wished, names.length))
    const chosen = Array.from({ length: count }, () => names.splice(places.next().value! % names.length, 1)[0]!)
    model.place(`p${p}`, `t${p % 3}`, chosen)
  }
  return model
}

function happen(model: Model, { kind, pick }: Event): void {
  const nodes = [...model.nodes.values()]
  const some = (list: typeof nodes) => list[pick % list.length]
  const [living, dead] = [nodes.filter(({ live }) => live), nodes.filter(({ live }) => !live)]
  if (kind === 'kill' && living.length > 1) model.kill(some(living)!.name)
  if (kind === 'revive' && dead.length > 0) model.revive(some(dead)!.name)
  if (kind === 'drain') some(nodes)!.draining = true
  if (kind === 'undrain') some(nodes)!.draining = false
  if (kind === 'join' && nodes.length < 10) model.add(`n${nodes.length}`, ZONES[pick % 3]!)
  if (kind === 'wait') for (let i = 0; i < pick % 30; i++) model.round()
}

test('rebalancing preserves redundancy and terminates', t => {
  const property = fc.property(anyCase, ({ zones, partitions, wished, places, events }) => {
    const model = make(zones, partitions, wished, places)
    for (const event of events) {
      happen(model, event)
      model.round()
    }
    t.deepEqual(model.broken, [])
    for (const { name, live } of [...model.nodes.values()]) if (!live) model.revive(name)
    for (const node of model.nodes.values()) node.draining = false
    const steps = model.settle()
    t.deepEqual(model.broken, [])
    t.true(steps !== undefined, 'it never ends')
    isEven(model)
  })

  function isEven(model: Model): void {
    const wished = Math.min(model.desired.replicas, model.nodes.size)
    const zones = new Set([...model.nodes.values()].map(({ zone }) => zone)).size
    const records = [...model.partitions.values()]
    for (const { id, replicas } of records) {
      t.is(replicas.length, wished)
      t.is(new Set(replicas.map(node => model.nodes.get(node)!.zone)).size, Math.min(zones, wished))
      t.is(model.leaders.get(id), replicas[0], 'the preferred one leads')
    }
    const held = (node: string) => records.filter(record => holdersOf(record).includes(node)).length
    for (const zone of new Set([...model.nodes.values()].map(({ zone }) => zone))) {
      const loads = [...model.nodes.values()].filter(node => node.zone === zone).map(({ name }) => held(name))
      t.true(Math.max(...loads) - Math.min(...loads) <= 1, `loads of zone ${zone}: ${loads}`)
    }
  }
  fc.assert(property, { numRuns: 80 })
})

test('replicas leave lost and drained nodes if other nodes exist', t => {
  const property = fc.property(anyCase, ({ zones, partitions, wished, places }) => {
    const model = make(zones, partitions, wished, places)
    model.settle()
    // These nodes give every replica a place.
    for (const zone of [...ZONES, ...ZONES]) model.add(`new${model.nodes.size}`, zone)
    model.kill('n0')
    model.nodes.get('n1')!.draining = true
    t.true(model.settle() !== undefined)
    t.deepEqual(model.broken, [])
    for (const record of model.partitions.values()) {
      if (model.healthyReplicas(record) === 0) continue
      t.is(record.replicas.length, wished)
      t.false(holdersOf(record).some(node => ['n0', 'n1'].includes(node)))
    }
  })
  fc.assert(property, { numRuns: 40 })
})

test('nothing moves when one of three nodes is lost', t => {
  const model = new Model(3)
  for (const zone of ZONES) model.add(`n${zone}`, zone)
  for (let p = 0; p < 6; p++) model.place(`p${p}`, 't', ['nx', 'ny', 'nz'])
  t.true(model.settle()! > 0, 'leaderships are spread')
  model.kill('nx')
  for (let i = 0; i < 100; i++)
    for (const { next } of model.round())
      t.deepEqual([next.move, [...next.replicas].sort()], [undefined, ['nx', 'ny', 'nz']])
  model.revive('nx')
  model.settle()
  for (const name of model.nodes.keys()) t.is([...model.leaders.values()].filter(leader => leader === name).length, 2)
})

test('a node that returns in time keeps its replicas', t => {
  const model = new Model(3)
  for (const [i, zone] of [...ZONES, ...ZONES].entries()) model.add(`n${i}`, zone)
  for (let p = 0; p < 12; p++) model.place(`p${p}`, 't', ['n0', 'n1', 'n2'])
  model.settle()
  const before = new Map(model.partitions)
  model.kill('n0')
  for (let i = 0; i < 15; i++) model.round()
  model.revive('n0')
  model.settle()
  t.deepEqual(new Map(model.partitions), before)
})

test('a move whose copy keeps failing is abandoned after a minute', t => {
  const model = new Model(3)
  for (const zone of ZONES) model.add(`n${zone}`, zone)
  for (let p = 0; p < 6; p++) model.place(`p${p}`, 't', ['nx', 'ny', 'nz'])
  model.settle()
  model.add('small', 'x')
  model.nodes.get('small')!.isFull = true
  const given = Array.from({ length: 65 }, () => model.round().filter(({ givesUp }) => givesUp))
  t.true(given.slice(0, 60).flat().length === 0)
  t.deepEqual(
    given.flat().map(({ what, next }) => [what, next.move]),
    [1, 2].map(() => ['small cannot copy the partition: no space left', undefined]),
  )
})

test('concurrent moves are limited for each node, and not for the cluster', t => {
  const model = new Model(3)
  for (const zone of ZONES) model.add(`n${zone}`, zone)
  for (let p = 0; p < 30; p++) model.place(`p${p}`, 't', ['nx', 'ny', 'nz'])
  model.settle()
  for (const zone of ZONES) model.add(`m${zone}`, zone)
  let most = 0
  for (let i = 0; i < 200; i++) {
    model.round()
    const joining = [...model.partitions.values()].flatMap(({ move }) => move?.joining ?? [])
    most = Math.max(most, joining.length)
    t.true([...model.partitions.values()].filter(({ lead }) => lead).length <= 1)
  }
  t.deepEqual([most, model.broken], [6, []])
  for (const name of model.nodes.keys())
    t.is([...model.partitions.values()].filter(({ replicas }) => replicas.includes(name)).length, 15)
  for (const name of model.nodes.keys()) t.is([...model.leaders.values()].filter(leader => leader === name).length, 5)
})

test('every partition ends with a replica and its leader in the home zone, and stays so', t => {
  const property = fc.property(anyCase, ({ zones, partitions, wished, places, events }) => {
    const model = make(zones, partitions, wished, places)
    model.desired.home = zones[0]!
    for (const event of events) {
      happen(model, event)
      model.round()
    }
    for (const { name, live } of [...model.nodes.values()]) if (!live) model.revive(name)
    for (const node of model.nodes.values()) node.draining = false
    t.true(model.settle() !== undefined, 'it never ends')
    t.deepEqual(model.broken, [])
    const zonesOf = (names: Iterable<string>) => new Set([...names].map(name => model.nodes.get(name)!.zone))
    t.deepEqual([...zonesOf(model.leaders.values())], [zones[0]])
    for (const { replicas } of model.partitions.values())
      t.is(zonesOf(replicas).size, Math.min(wished, zonesOf(model.nodes.keys()).size))
  })
  fc.assert(property, { numRuns: 60 })
})

function withHome(zones: string[]): Model {
  const model = new Model(3)
  model.desired.home = 'z'
  for (const [i, zone] of zones.entries()) model.add(`n${i}`, zone)
  for (let p = 0; p < 6; p++) model.place(`p${p}`, 't', ['n0', 'n1', 'n2'])
  model.settle()
  return model
}

test('leaders stay where they were elected during an outage of the home zone, and then return', t => {
  for (const zoneWhileDown of ['z', undefined]) {
    const model = withHome(ZONES)
    model.kill('n2')
    // A controller that died with the zone has not recorded the zone of its nodes.
    model.nodes.get('n2')!.zone = zoneWhileDown as string
    t.deepEqual(Array.from({ length: 15 }, () => model.round()).flat(), [])
    t.false([...model.leaders.values()].includes('n2'))
    model.nodes.get('n2')!.zone = 'z'
    model.revive('n2')
    model.settle()
    t.deepEqual([...model.leaders.values()], Array(6).fill('n2'))
  }
})

test('leaders are balanced within the home zone without leaving it, and are there again after a drain', t => {
  const model = withHome(ZONES)
  const leaders = () => [...model.leaders.values()].sort()
  const run = () => {
    for (let i = 0; i < 150; i++) {
      model.round()
      t.true(leaders().every(node => model.nodes.get(node)!.zone === 'z'))
    }
  }
  model.add('n3', 'z')
  run()
  t.deepEqual(leaders(), ['n2', 'n2', 'n2', 'n3', 'n3', 'n3'])
  model.nodes.get('n2')!.draining = true
  model.settle()
  t.deepEqual(leaders(), Array(6).fill('n3'))
})

test('the number of concurrent transfers grows with the partitions', t => {
  const transfersWith = (partitions: number) => {
    const model = new Model(3)
    const nodes = ['n0', 'n1', 'n2']
    for (const node of nodes) model.add(node, node)
    for (let i = 0; i < partitions; i++) {
      const replicas = nodes.map((_, rank) => nodes[(i + rank) % 3]!)
      model.place(`p${i}`, 't', replicas)
      model.leaders.set(`p${i}`, replicas[1]!)
    }
    return model.round().filter(({ next }) => next.lead).length
  }
  t.deepEqual([6, 399, 900].map(transfersWith), [1, 1, 4])
})

test("leaders leave the zones that lead their logs' streams, and are balanced", t => {
  const model = new Model(3)
  for (const zone of ZONES) model.add(zone, zone)
  for (let p = 0; p < 12; p++) {
    model.place(`p${p}`, 't', ZONES)
    model.logZones.set(`p${p}`, ZONES[p % 3]!)
  }
  t.not(model.settle(), undefined)
  for (const [partition, leader] of model.leaders) t.not(leader, model.logZones.get(partition))
  t.deepEqual(
    ZONES.map(zone => [...model.leaders.values()].filter(leader => leader === zone).length),
    [4, 4, 4],
  )
})

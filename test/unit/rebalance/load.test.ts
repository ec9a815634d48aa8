/** The planner balances bytes and work, fills no volume, and comes to rest. */
import test from 'ava'
import { type Random, randomOf } from '../../../scripts/harness/random.ts'
import { nextSteps } from '../../../server/cluster/controller/rebalance/planner.ts'
import { Weights } from '../../../server/cluster/controller/rebalance/weights.ts'
import { Model } from './model.ts'

const GB = 1e9
const ZONES = ['x', 'y', 'z']

/** The node `i` is in the zone `i % 3`. */
function addNodes(model: Model, count: number, volumeBytes: (i: number) => number): void {
  for (let left = count; left > 0; left--) {
    const i = model.nodes.size
    model.add(`n${i}`, ZONES[i % 3]!)
    model.nodes.get(`n${i}`)!.volumeBytes = volumeBytes(i)
  }
}

/** Adds partitions with a replica in each zone, on the first `nodes` nodes. */
function addPartitions(
  model: Model,
  count: number,
  nodes: number,
  random: Random,
  bytes: () => number,
  work = () => 0,
) {
  for (let left = count; left > 0; left--) {
    const id = `p${model.partitions.size}`
    const replicas = ZONES.map((_, zone) => `n${zone + 3 * random.below(nodes / 3)}`)
    model.place(id, `t${random.below(3)}`, replicas)
    model.bytes.set(id, bytes())
    model.work.set(id, work())
  }
}

function ledWork(model: Model): number[] {
  const workOn = (node: string) =>
    model.leaders.entries().reduce((sum, [id, leader]) => sum + (leader === node ? model.work.get(id)! : 0), 0)
  return [...model.nodes.keys()].map(workOn)
}

test('any sizes, volumes and work come to rest without filling a volume, and noise moves nothing afterwards', t => {
  for (let seed = 0; seed < 40; seed++) {
    const random = randomOf(73, seed)
    const model = new Model(random.between(2, 3))
    if (seed % 2) model.expecting.add('t0').add('t1')
    if (random.chance(0.2)) model.desired.home = 'x'
    addNodes(model, random.between(4, 10), () => random.pick([60, 200, 400]) * GB)
    const bytes = () => (random.chance(0.3) ? 1e6 : random.between(1, 10) * GB)
    const work = () => random.pick([0, 0, 20, 300, random.below(5000)])
    addPartitions(model, random.between(3, 30), 3, random, bytes, work)
    for (let i = random.below(20); i > 0; i--) model.round()
    if (random.chance(0.5)) model.kill(random.pick([...model.nodes.keys()]))
    t.not(model.settle(), undefined, `seed ${seed} never ends`)
    t.deepEqual(model.broken, [], `seed ${seed}`)

    // A changed room may allow one more move, but nothing moves back and forth.
    const measures = [model.bytes, model.work].flatMap(map =>
      Array.from(map, ([id, value]) => ({ map, id, value, swing: random.pick([-0.1, 0.1]) })),
    )
    const steps = [1, -1, 1, -1].map(sign => {
      for (const { map, id, value, swing } of measures) map.set(id, Math.round(value * (1 + sign * swing)))
      return model.settle()
    })
    t.deepEqual(steps.slice(-2), [0, 0], `seed ${seed} oscillates`)
  }
})

test('volumes of different sizes become equally full, whatever the number of their replicas', t => {
  const model = new Model(3)
  const random = randomOf(73, 0)
  addNodes(model, 9, i => (i < 6 ? 1000 : 2000) * GB)
  addPartitions(model, 60, 3, random, () => random.between(5, 10) * GB)
  addPartitions(model, 60, 6, random, () => 0.5 * GB)
  model.settle()
  const fills = [...model.nodes.values()].map(({ name, volumeBytes }) => model.usedOn(name) / volumeBytes!)
  t.true(Math.max(...fills) / Math.min(...fills) < 1.1, `${fills}`)
})

test('a repair waits for room instead of filling a volume', t => {
  const model = new Model(3)
  addNodes(model, 4, i => (i < 3 ? 1000 : 100) * GB)
  addPartitions(model, 40, 3, randomOf(73, 0), () => 4 * GB)
  model.kill('n0')
  model.settle()
  t.is(model.usedOn('n3'), 88 * GB)
  model.nodes.get('n3')!.volumeBytes = 1000 * GB
  model.settle()
  t.deepEqual([model.usedOn('n0'), model.usedOn('n3'), model.broken], [0, 160 * GB, []])
})

test('leaders are balanced by their work, even if their numbers then differ', t => {
  const model = new Model(3)
  addNodes(model, 3, () => 1000 * GB)
  const work = [3000, ...Array<number>(12).fill(500)]
  addPartitions(model, 13, 3, randomOf(73, 0), () => GB, work.shift.bind(work) as () => number)
  model.settle()
  t.deepEqual(ledWork(model), [3000, 3000, 3000])
})

test('the busy children of a split leave their nodes, although the bytes are balanced', t => {
  const model = new Model(3)
  const random = randomOf(73, 0)
  addNodes(model, 12, () => 1000 * GB)
  addPartitions(model, 100, 12, random, () => 8 * GB)
  model.settle()
  const busy = () => 2000
  addPartitions(model, 8, 3, random, () => GB / 4, busy)
  model.settle()
  t.is(Math.max(...ledWork(model)), 2000)
})

test('the repair of a node is faster in a larger cluster, and keeps each replica in its zone', t => {
  const roundsWith = (nodes: number) => {
    const model = new Model(3)
    addNodes(model, nodes, () => 2000 * GB)
    addPartitions(model, 12 * nodes, nodes, randomOf(73, 0), () => 5 * GB)
    model.kill('n0')
    const held = model.usedOn('n0') / (5 * GB)
    let rounds = 0
    while (model.usedOn('n0') > 0) {
      const moves = model.round().flatMap(({ next: { move } }) => (move?.why === 'repair' && move.joining) || [])
      t.true(moves.every(node => model.nodes.get(node)!.zone === 'x'))
      if (rounds > 0 || moves.length > 0) rounds += 1
    }
    return rounds / held
  }
  const [small, large] = [roundsWith(6), roundsWith(24)]
  t.true(large < small / 4, `${small} and ${large} rounds for each replica`)
})

test('planning for a large cluster pauses often, and for a small one never', t => {
  const pausesWith = (nodes: number, partitions: number) => {
    const model = new Model(3)
    for (let i = 0; i < nodes; i++) model.add(`n${i}`, ZONES[i % 3]!)
    addPartitions(model, partitions, nodes, randomOf(73, 0), () => GB)
    return [...nextSteps(model.situation(), { movesPerNode: 2, transfers: 1 })].length
  }
  t.is(pausesWith(6, 50), 0)
  t.true(pausesWith(30, 4000) >= 8)
})

test('work and the class of a size change only when they leave their bands', t => {
  const weights = new Weights()
  let changes = 0
  weights.onChange = () => changes++
  const workAt = (rate: number, now = 0) => {
    weights.noteRates(new Map([['p', { rate, at: 0 }]]), now)
    return weights.workOf('p')
  }
  t.deepEqual([workAt(3), workAt(1000), workAt(1150), workAt(850), workAt(700)], [0, 1000, 1000, 1000, 700])
  t.deepEqual([workAt(700, 600_000), changes], [0, 3])
  const classes = [100, 200, 50, undefined, 20, 100].map(size => weights.sizeOf('p', size && size * 2 ** 20).isLarge)
  t.deepEqual(classes, [false, true, true, true, false, false])
})

test('a table that announces load leaves the nodes of its parent, although all nodes are equally full', t => {
  for (const bytes of [1e6, GB]) {
    const model = new Model(3)
    addNodes(model, 6, () => 200 * GB)
    const children = Array.from({ length: 6 }, (_, i) => `child${i}`)
    for (const id of children) {
      model.place(id, 'split', ['n0', 'n1', 'n2'])
      model.place(`not-${id}`, `not-${id}`, ['n3', 'n4', 'n5'])
      model.bytes.set(id, bytes).set(`not-${id}`, bytes)
    }
    const leading = () => model.settle() !== undefined && new Set(children.map(id => model.leaders.get(id))).size
    t.is(leading(), 3)
    model.expecting.add('split')
    t.is(leading(), 6)
    t.deepEqual(model.broken, [])
  }
})

/** The planner takes leaderships from impaired nodes, and moves no replica for that. */
import test from 'ava'
import { UNFITNESS } from '../../../server/cluster/state/health/impairments.ts'
import { Model } from './model.ts'

const NAMES = ['a', 'b', 'c']

function balanced(): Model {
  const model = new Model(3)
  for (const name of NAMES) model.add(name, name)
  for (let i = 0; i < 30; i++) model.place(`p${i}`, 't', [...NAMES.slice(i % 3), ...NAMES.slice(0, i % 3)])
  model.settle()
  return model
}

function leadsWith(model: Model, ...unfitness: number[]): number[] {
  for (const [i, name] of NAMES.entries()) model.nodes.get(name)!.unfitness = unfitness[i]
  if (model.settle() === undefined) throw new Error('the leaders do not come to rest')
  return NAMES.map(name => [...model.leaders.values()].filter(leader => leader === name).length)
}

test('all leaderships leave at once and evenly, and return only when the mark has ended', t => {
  const model = balanced()
  const replicas = () => [...model.partitions.values()].map(record => record.replicas)
  const before = replicas()
  model.nodes.get('a')!.unfitness = UNFITNESS.sick
  t.deepEqual(
    model.round().map(({ next }) => next.lead?.isUrgent),
    Array(10).fill(true),
  )
  t.deepEqual(leadsWith(model, UNFITNESS.sick), [0, 15, 15])
  t.deepEqual(leadsWith(model, UNFITNESS.recovering), [0, 15, 15])
  t.deepEqual(leadsWith(model), [10, 10, 10])
  t.deepEqual(replicas(), before)
})

test('leadership goes to the fittest replica, and stays if none is fitter', t => {
  const { sick, unreachable, recovering } = UNFITNESS
  t.deepEqual(leadsWith(balanced(), sick, unreachable, recovering), [0, 0, 30])
  t.deepEqual(leadsWith(balanced(), sick, sick, sick), [10, 10, 10])
  const model = balanced()
  for (const name of ['b', 'c']) model.kill(name)
  t.deepEqual(leadsWith(model, sick), [30, 0, 0])
})

test('a draining node does not give its leaderships to a sick one', t => {
  const model = balanced()
  model.nodes.get('b')!.draining = true
  t.deepEqual(leadsWith(model, UNFITNESS.sick), [0, 0, 30])
})

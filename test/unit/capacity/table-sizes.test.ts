/** The sizes that usage reports charge for. */
import test from 'ava'
import { NODES } from '../../../server/ports/metadata/keys.ts'
import { TableSizes } from '../../../server/services/usage/table-sizes.ts'
import { ManualClock } from '../../helpers/manual-clock.ts'

const TABLE = { partitions: [{ id: 'a' }, { id: 'b' }], globalIndexes: [{ partitions: [{ id: 'index' }] }] }

function given() {
  const partitions = new Map(['a', 'b', 'index'].map(id => [id, { applied: 1, bytes: 100, isDown: false }]))
  const node = { reports: true }
  const asked: string[] = []
  const report = async () => {
    if (!node.reports) throw new Error('no answer')
    return [...partitions].map(([partition, { applied }]) => ({ partition, applied, state: 'leading' }))
  }
  const statistics = (id: string) => {
    const { bytes, isDown } = partitions.get(id)!
    asked.push(id)
    if (isDown) throw new Error('no answer')
    return { bytes, local: id === 'a' ? { byDate: { bytes: 7 } } : {} }
  }
  const sizes = new TableSizes({
    metadata: { list: async () => [{ key: `${NODES}n`, value: '{"node":"n"}' }] },
    leaders: { find: (id: string) => ({ statistics: () => statistics(id) }) },
    reporters: { report },
    clock: new ManualClock(),
  } as never)
  const sample = async () => [await (await sizes.sample())(TABLE as never), asked.splice(0)]
  return { partitions, node, sample }
}

test('a sample asks only the partitions that have changed', async t => {
  const { partitions, sample } = given()
  t.deepEqual(await sample(), [307, ['a', 'b', 'index']])
  t.deepEqual(await sample(), [307, []])
  Object.assign(partitions.get('b')!, { applied: 2, bytes: 50 })
  t.deepEqual(await sample(), [257, ['b']])
})

test('a missing answer is not remembered, and a missing report makes every partition count as changed', async t => {
  const { partitions, node, sample } = given()
  partitions.get('b')!.isDown = true
  t.deepEqual(await sample(), [207, ['a', 'b', 'index']])
  partitions.get('b')!.isDown = false
  t.deepEqual(await sample(), [307, ['b']])
  node.reports = false
  for (let i = 0; i < 2; i++) t.deepEqual(await sample(), [307, ['a', 'b', 'index']])
})

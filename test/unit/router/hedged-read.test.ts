/** Reads of a replica that does not answer. */

import test from 'ava'
import { ItemRouter } from '../../../server/cluster/router/item-router.ts'
import type { PartitionLeader } from '../../../server/cluster/state/leaders.ts'
import type { Image } from '../../../server/engine/store/rows.ts'
import { ManualClock } from '../../helpers/manual-clock.ts'
import { cut, table } from '../cluster/fixtures.ts'
import { watch } from '../replica/fakes.ts'

const image = (json: string): Image => ({ json, size: json.length })

function routed(reader: () => Promise<Image>) {
  const record = table({ partitions: cut(1) })
  const clock = new ManualClock()
  let asked = 0
  const leader = {
    get: async () => {
      asked += 1
      return image('leader')
    },
  }
  const leaders = {
    find: () => leader as unknown as PartitionLeader,
    reader: () => ({ get: reader }) as unknown as PartitionLeader,
  }
  const router = new ItemRouter({ find: () => record }, leaders, clock, 0)
  return { clock, get: () => router.get(record, Buffer.alloc(5), false), asked: () => asked }
}

test('a replica that answers is enough', async t => {
  const { clock, get, asked } = routed(async () => image('replica'))
  t.is((await get())!.json, 'replica')
  await clock.advance(1000)
  t.is(asked(), 0)
})

test('the leader answers for a silent replica', async t => {
  const { clock, get, asked } = routed(() => new Promise(() => {}))
  const reads = Promise.all([get(), get(), get()])
  const state = watch(reads)
  await clock.advance(199)
  t.is(asked(), 0)
  await clock.advance(51)
  t.is(state.outcome, 'done')
  t.deepEqual(
    (await reads).map(answer => answer!.json),
    ['leader', 'leader', 'leader'],
  )
  t.is(asked(), 3)
})

test('the leader is called once, immediately, for a replica that fails', async t => {
  const { get, asked } = routed(() => Promise.reject(new Error('away')))
  t.is((await get())!.json, 'leader')
  t.is(asked(), 1)
})

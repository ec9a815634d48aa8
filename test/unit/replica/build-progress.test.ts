/** What a replica reports about a new index. */
import test from 'ava'
import { BuildProgress } from '../../../server/engine/replica/backfill/build-progress.ts'

function keyAt(hash: number): Buffer {
  const key = Buffer.alloc(8)
  key.writeUInt32BE(hash)
  return key
}

function replicaWith(document: () => object | undefined, schema: object = { backfill: ['index'] }) {
  const state = { position: 1, items: 50 }
  return { state, progress: new BuildProgress({ document } as never, { schema, state } as never) }
}

test('the report follows the cursor', t => {
  t.is(replicaWith(() => ({ cursor: keyAt(1250).toString('base64') })).progress.report()!.builtBelow, 1250)
  t.deepEqual(replicaWith(() => undefined).progress.report(), { index: 'index', builtBelow: 0, items: 50 })
  t.is(replicaWith(() => ({ done: true })).progress.report()!.builtBelow, 2 ** 32)
})

test('the child of a split begins where its parent has paused', t => {
  const { progress } = replicaWith(() => undefined, { backfill: ['index'], builtBelow: { index: 1500 } })
  t.is(progress.report()!.builtBelow, 1500)
})

test('the store is read only after new entries', t => {
  let reads = 0
  const { progress, state } = replicaWith(() => void reads++)
  progress.report()
  progress.report()
  t.is(reads, 1)
  state.position += 1
  progress.report()
  t.is(reads, 2)
})

test('a merge is no build, and an unreadable store does not fail the report', t => {
  t.is(replicaWith(() => undefined, { backfill: ['merge'], handing: 'merge' }).progress.report(), undefined)
  const { progress } = replicaWith(() => {
    throw new Error('unreadable')
  })
  t.is(progress.report()!.builtBelow, 0)
})

/** The measurement that decides whether a slow span is compacted. */
import test from 'ava'
import { blobFiles } from '../../../server/engine/store/engines/rocksdb/blob-files.ts'
import { compactionMethods } from '../../../server/engine/store/engines/rocksdb/compaction-methods.ts'
import { deadRowMethods } from '../../../server/engine/store/engines/rocksdb/dead-row-methods.ts'
import type { timedRange } from '../../../server/engine/store/engines/rocksdb/timed-range.ts'

const ROWS = 10

/** Measures a span in which one step of each pass wastes 8 ms. Step 10 comes after the last row. */
function measure(slowStepOf: (pass: number) => number): Promise<number> {
  let pass = 0
  const timed: typeof timedRange = function* (_range, _database, _parts, _options, cost) {
    const slowStep = slowStepOf(pass++)
    for (let step = 0; step <= ROWS; step++) {
      if (step === slowStep) cost.wastedMs += 8
      if (step < ROWS) yield [`i${step}`, Buffer.from('row')]
    }
  }
  const open = () => ({ close() {} }) as never
  const methods = compactionMethods(open, undefined as never, timed, blobFiles, deadRowMethods)
  return methods.measure({ opening: undefined as never, isCancelled: new Int32Array(1) }, { from: 'i', to: 'j' })
}

test('waits for a CPU or the disk are no waste, even if every pass has one', async t => {
  t.is(await measure(pass => pass), 0)
})

test('deleted keys before, between and after the rows are waste', async t => {
  for (const step of [0, 5, ROWS]) t.is(await measure(() => step), 8)
})

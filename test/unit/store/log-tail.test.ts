/** A replica's most recent entries. */
import { isDeepStrictEqual } from 'node:util'
import test from 'ava'
import { randomOf } from '../../../scripts/harness/random.ts'
import { isDamage } from '../../../server/engine/store/failure.ts'
import type { LogTail } from '../../../server/engine/store/log-tail.ts'
import { memoryStore, storeOn } from '../../helpers/stores.ts'

const positionsIn = (tail: LogTail) => tail.read(0, 1e9).map(({ position }) => position)

test('the tail returns a gapless end of the entries and stays within its limit, across restarts', async t => {
  const tailBytes = 16_000
  for (let seed = 0; seed < 4; seed++) {
    const random = randomOf(seed, 4)
    const entries: { position: number; bytes: Buffer }[] = []
    let store = memoryStore('p', { tailBytes })
    for (let position = 1; position <= 300; position++) {
      const bytes = Buffer.alloc(random.pick([1, 50, 300, 1500]), position)
      entries.push({ position, bytes })
      store.writer.saveConsumed('any effect', position)
      store.tail!.add(position, bytes)
      if (random.chance(0.1)) {
        await store.commit()
        store = storeOn(store.keyspace.database, 'p', { tailBytes })
      }
      const tail = store.tail!
      const kept = entries.slice(tail.first! - 1)
      const total = kept.reduce((sum, { bytes }) => sum + bytes.length, 0)
      // The entries that are in no row yet come on top, and a row has at most 2,500 bytes.
      t.true(total < tailBytes + 1000 && (tail.first === 1 || total > tailBytes - 2500), `${total}`)
      t.true(tail.first === 1 || tail.isFull)
      const after = random.below(position + 1)
      const maxBytes = random.pick([1, 2000, 1e9])
      let left = maxBytes
      const fits = ({ bytes }: { bytes: Buffer }) => (left -= bytes.length) + bytes.length > 0
      const expected = kept.filter(entry => entry.position > after).filter(fits)
      t.true(isDeepStrictEqual(tail.read(after, maxBytes), expected), `seed ${seed}, entry ${position}`)
    }
    const { keyspace, tables } = store
    await store.commit()
    t.is([...tables.get('tail').rows()].length, [...tables.get('tail_size').rows()].length)
    t.false(keyspace.hasChanges)
  }
})

test('trimming removes whole rows, and keeps the last 16 entries', t => {
  const tail = memoryStore('p', { tailBytes: 1e6 }).tail!
  for (let position = 1; position <= 40; position++) {
    tail.add(position, Buffer.alloc(10))
    if (position % 4 === 0) tail.save()
  }
  t.deepEqual([tail.needsTrim(3), tail.needsTrim(4)], [false, true])
  tail.trim(10)
  t.is(tail.first, 9)
  tail.trim(40)
  t.deepEqual([tail.first, positionsIn(tail).length, tail.needsTrim(40)], [25, 16, false])
})

test('the last entry stays, however large it is', t => {
  const tail = memoryStore('p', { tailBytes: 1000 }).tail!
  tail.add(1, Buffer.alloc(100))
  tail.add(2, Buffer.alloc(5000))
  t.deepEqual(positionsIn(tail), [2])
})

test('a missing row is damage, not a shorter tail', t => {
  const { tail, tables } = memoryStore('p', { tailBytes: 1000 })
  for (const position of [1, 2, 3]) tail!.add(position, Buffer.alloc(100))
  tables.get('tail').delete([2])
  t.true(isDamage(t.throws(() => positionsIn(tail!))))
})

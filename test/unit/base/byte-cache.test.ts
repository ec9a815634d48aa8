import test from 'ava'
import { ByteCache, hashOf } from '../../../server/base/collections/byte-cache.ts'
import fc from '../../helpers/fast-check.ts'

const [BYTES, SEGMENT_BYTES] = [4096, 512]

test('an entry has the value that was added last, or is missing', t => {
  const step = fc.record({ owner: fc.nat(2), name: fc.string({ unit: fc.constantFrom('a', '\xff'), maxLength: 3 }) })
  const property = fc.property(fc.array(fc.tuple(step, fc.option(fc.nat(600))), { minLength: 60 }), steps => {
    const cache = new ByteCache(BYTES, SEGMENT_BYTES)
    const model = new Map<string, [owner: number, name: string, value: Buffer | undefined]>()
    for (const [i, [{ owner, name }, length]] of steps.entries()) {
      if (length === null) cache.delete(owner, name)
      const value = length === null ? undefined : cache.add(owner, name, length)?.fill(i)
      const copy = value && Buffer.from(value)
      if (length !== null && length < 490 && !cache.get(owner, name)?.equals(copy!)) return false
      model.set(`${owner} ${name}`, [owner, name, copy])
      for (const [owner, name, value] of model.values()) {
        const found = cache.get(owner, name)
        if (found && !value?.equals(found)) return false
      }
    }
    return true
  })
  t.notThrows(() => fc.assert(property, { numRuns: 100, seed: 1 }))
})

test('the newest entries fill the cache, and the oldest leave it', t => {
  const cache = new ByteCache(2 ** 20, 2 ** 16)
  const names = Array.from({ length: 2000 }, (_, i) => `item ${i}`)
  for (const name of names) cache.add(1, name, 1000)
  const kept = names.map(name => cache.get(1, name) !== undefined)
  t.false(kept.slice(0, 950).includes(true))
  t.true(kept.slice(1000).filter(Boolean).length > 980)
})

test('names with the same hash are told apart', t => {
  const seen = new Map<number, string>()
  let name = ''
  for (let i = 0; !seen.has(hashOf(1, (name = (i * 2654435761).toString(36)))); i++) seen.set(hashOf(1, name), name)
  const cache = new ByteCache(BYTES, SEGMENT_BYTES)
  cache.add(1, name, 1)
  t.truthy(cache.get(1, name))
  t.is(cache.get(1, seen.get(hashOf(1, name))!), undefined)
})

test('the reported memory grows by segments, up to the budget', t => {
  const cache = new ByteCache(BYTES, SEGMENT_BYTES)
  t.is(cache.bytes, 0)
  cache.add(0, 'first', 400)
  t.is(cache.bytes, cache.budget - BYTES + SEGMENT_BYTES)
  for (let i = 0; i < 20; i++) cache.add(0, `${i}`, 400)
  t.is(cache.bytes, cache.budget)
})

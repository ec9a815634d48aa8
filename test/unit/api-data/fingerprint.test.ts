import test from 'ava'
import { Slices } from '../../../server/services/dynamodb/items/slices.ts'
import { fingerprint, fingerprintInSlices } from '../../../server/services/dynamodb/transactions/fingerprint.ts'
import fc from '../../helpers/fast-check.ts'

/** The same value, with the members of all objects in another order. */
function reversed(value: unknown): unknown {
  if (typeof value !== 'object' || value === null) return value
  if (Array.isArray(value)) return value.map(reversed)
  const members = Object.entries(value).map(([name, member]) => [name, reversed(member)])
  return Object.fromEntries(members.reverse())
}

test('a fingerprint depends on everything except member order', t => {
  fc.assert(
    fc.property(fc.jsonValue({ maxDepth: 4 }), fc.jsonValue({ maxDepth: 4 }), (a, b) => {
      t.is(fingerprint(a), fingerprint(reversed(a)))
      // JSON does not distinguish 0 from -0.
      const text = (value: unknown) => JSON.stringify(value)
      if (text(a) !== text(b) && text(reversed(a)) !== text(b) && text(a) !== text(reversed(b)))
        t.not(fingerprint({ a }), fingerprint({ b }))
    }),
  )
  t.not(fingerprint(['a', 'b']), fingerprint(['b', 'a']))
  t.not(fingerprint({ a: '1' }), fingerprint({ a: 1 }))
  t.not(fingerprint(JSON.parse('{"__proto__":{"S":"x"}}')), fingerprint({}))
})

test('a fingerprint equals the one that earlier versions stored, so that a retry matches after an upgrade', async t => {
  const actions = ['a', 'b'].map(S => ({
    Put: { TableName: 'Users', Item: { pk: { S }, v: { S: S.repeat(300_000) } } },
  }))
  const stored = '98s0rRyof/Bpqtqs7H9i881dYIVgPgAx+f/uqN4DRXw='
  t.is(fingerprint(actions), stored)
  t.is(await fingerprintInSlices(new Slices({ soon: setImmediate }), actions), stored)
})

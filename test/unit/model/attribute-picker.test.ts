import test from 'ava'
import { attributePicker } from '../../../server/data/model/attribute-picker.ts'
import fc from '../../helpers/fast-check.ts'
import { text, value } from './arbitraries.ts'

/** These texts look like the structure around them, and reach beyond the length that is searched in a loop. */
const tricky = fc.string({ unit: fc.constantFrom('"', '\\', '{', '}', ',', ':', 'a', 'b'.repeat(47)), maxLength: 12 })
const name = fc.oneof(fc.constantFrom('a', 'aa', 'S', 'M', '__proto__'), tricky, text)
const member = fc.oneof(
  value,
  tricky.map(S => ({ S })),
  name.map(own => ({ M: Object.fromEntries([[own, { S: own }]]) })),
)

test('the picked attributes are those of the parsed item', t => {
  const members = fc.uniqueArray(fc.tuple(name, member), { selector: ([own]) => own, maxLength: 24, size: 'max' })
  const property = fc.property(members, fc.array(fc.nat(), { maxLength: 4 }), fc.array(name), (all, chosen, others) => {
    const names = [...others, ...chosen.map(n => all[n % all.length]?.[0] ?? '')]
    const json = JSON.stringify(Object.fromEntries(all))
    const only = (item: object) => Object.entries(item).filter(([own]) => names.includes(own))
    t.deepEqual(only(attributePicker(names)(Buffer.from(json))), only(JSON.parse(json)))
  })
  fc.assert(property, { numRuns: 1000 })
})

test('other attributes are not parsed, unless very many are wanted', t => {
  const json = Buffer.from('{"a":{"S":"x"},"b":{"N":"1"}}')
  t.deepEqual(attributePicker(['b', 'c'])(json), { b: { N: '1' } })
  t.deepEqual(attributePicker('bcdefghijklmnopqrs')(json), JSON.parse(String(json)))
})

test('an item that is cut off is an error', t => {
  t.throws(() => attributePicker(['b'])(Buffer.from('{"a":{"S":"x')), { instanceOf: SyntaxError })
})

import test from 'ava'
import type { AttributeValue } from '../../../server/data/model/item.ts'
import { withSortedSets } from '../../../server/data/model/sets.ts'
import { JsonText } from '../../../server/gateway/operation.ts'
import { textOf } from '../../../server/gateway/protocols/aws-json.ts'
import fc from '../../helpers/fast-check.ts'
import { naiveCompare, value } from './arbitraries.ts'

function plainlySorted(given: AttributeValue): AttributeValue {
  if (given.L) return { L: given.L.map(plainlySorted) }
  if (given.M) return { M: Object.fromEntries(Object.entries(given.M).map(([name, v]) => [name, plainlySorted(v)])) }
  for (const type of ['S', 'N', 'B'] as const) {
    const members = given[`${type}S`]
    if (members) return { [`${type}S`]: members.toSorted((a, b) => naiveCompare({ [type]: a }, { [type]: b })) }
  }
  return given
}

test('all sets in a text are sorted, and nothing else changes', t => {
  const property = fc.property(fc.array(value), L => {
    t.is(withSortedSets(JSON.stringify({ L })), JSON.stringify(plainlySorted({ L })))
  })
  fc.assert(property, { seed: 1, numRuns: 300 })
})

test('strings and names that look like sets are not mistaken for them', t => {
  const lookalike = '{"SS":["b","a"]}'
  const list = { L: [{ S: 'b' }, { S: 'a' }] }
  const M = { SS: list, '{"SS': list, [lookalike]: { S: lookalike }, set: { SS: [lookalike, '\\', '"],', '\n'] } }
  t.is(withSortedSets(JSON.stringify({ M })), JSON.stringify(plainlySorted({ M })))
})

test('an answer has sorted sets even if they were stored unsorted', t => {
  t.is(textOf(new JsonText('{"Item":{"n":{"NS":["10","9"]}}}')), '{"Item":{"n":{"NS":["9","10"]}}}')
})

import test from 'ava'
import { bindExpressions } from '../../../server/data/expression/bind.ts'
import type { KeyConditionTerm } from '../../../server/data/expression/bound.ts'
import { checkKeyConditionSize } from '../../../server/data/expression/key-condition.ts'
import type { AttributeValue } from '../../../server/data/model/item.ts'
import { bindOne, refusalOf } from './fixtures.ts'

const ACCEPTED = 'nothing was refused'
const text = (bytes: number) => ({ S: 'x'.repeat(bytes) })
const refusalWith = (label: string, expression: string, value: AttributeValue) =>
  refusalOf(() => bindExpressions({ [label]: expression, ExpressionAttributeValues: { ':x': value } }))

test('size is a name unless a parenthesis follows it', t => {
  t.deepEqual(bindOne({ ProjectionExpression: 'Size, box.size' }).projection, [['Size'], ['box', 'size']])
  t.like(bindOne({ FilterExpression: 'size(size) > SIZE' }).filter, {
    left: { size: { path: ['size'] } },
    right: { path: ['SIZE'] },
  })
  t.deepEqual(bindOne({ UpdateExpression: 'REMOVE size' }).update?.remove, [['size']])
  t.is(bindOne({ KeyConditionExpression: 'size = :n' }).keyCondition?.[0]?.attribute, 'size')
})

test('a list or map in a filter must fit into an item, and a string need not', t => {
  const tooLarge = 'Item size has exceeded the maximum allowed size'
  t.is(refusalWith('FilterExpression', 'a = :x', { L: [text(409_596)] }), ACCEPTED)
  t.is(refusalWith('FilterExpression', 'a = :x', { L: [text(409_597)] }), tooLarge)
  t.is(refusalWith('ConditionExpression', 'a = :x', { M: { b: text(409_600) } }), tooLarge)
  t.is(refusalWith('ConditionExpression', 'a = :x', text(1_200_000)), ACCEPTED)
})

test('a stored filter binds although a request with it is refused', t => {
  const input = { FilterExpression: Array(151).fill('attribute_exists(a)').join(' OR ') }
  t.regex(
    refusalOf(() => bindExpressions(input)),
    /operator count: 301$/,
  )
  t.is(bindExpressions(input, 'stored').filter?.kind, 'or')
})

test('the values of a key condition have the limits of keys', t => {
  const check = (hash: AttributeValue[], ...range: Omit<KeyConditionTerm, 'attribute'>[]) =>
    refusalOf(() => checkKeyConditionSize({ hash, range }))
  const between = (high: number) => ({ operator: 'BETWEEN' as const, values: [text(1000), text(high)] })
  t.is(check([text(2048)], between(1024)), ACCEPTED)
  t.regex(check([{ S: 'é'.repeat(1025) }]), /Size of hashkey/)
  t.regex(check([text(2000), text(49)]), /Size of hashkey/)
  t.regex(check([text(1)], between(1025)), /size of all range keys/)
  t.regex(check([text(1)], { operator: '=', values: [text(25)] }, between(1)), /size of all range keys/)
})

/** The check of items after a crash that may have lost writes. */
import test from 'ava'
import type { Op, Result, Value } from '../linearizability/history.ts'
import { checkItems } from './checks/items.ts'
import { History } from './history.ts'

type Event = 'crash' | [Op, Result | undefined]

const put = (value: string): Event => [{ kind: 'put', value }, { kind: 'done' }]
const get = (value: Value): Event => [{ kind: 'get' }, { kind: 'value', value }]
const add = (by: number, value: number): Event => [
  { kind: 'add', by },
  { kind: 'value', value },
]
const refused = (value: string, found: Value): Event => [
  { kind: 'putIf', expected: 'other', value },
  { kind: 'refused', found: { value: found } },
]

/** Checks events of one item that follow each other, and the value that it has in the end. */
async function check(events: Event[], last: Value): Promise<void> {
  const history = new History()
  for (const event of events) {
    if (event === 'crash') history.crashedAt = history.moment()
    else await history.items.record(0, 'k', event[0], async () => event[1])
  }
  const v = typeof last === 'number' ? { N: `${last}` } : { S: last }
  checkItems(history, { ask: () => ({ Item: last === undefined ? undefined : { v } }) })
}

test('a crash may lose writes', async t => {
  await t.notThrowsAsync(check([put('a'), put('b'), 'crash', get('a')], 'a'))
  await t.notThrowsAsync(check([put('a'), 'crash'], undefined))
  await t.notThrowsAsync(check([[{ kind: 'put', value: 'a' }, undefined], 'crash'], 'a'))
  await t.notThrowsAsync(check([add(2, 2), add(3, 5), 'crash', add(2, 4)], 4))
})

test('no write is lost before the crash, or without one', async t => {
  const message = /nothing explains/
  await t.throwsAsync(check([put('a'), put('b'), get('a'), 'crash'], 'b'), { message })
  await t.throwsAsync(check([put('a'), put('b')], 'a'), { message })
})

test('a value that nobody wrote is refused after a crash', async t => {
  const message = /k: nobody wrote/
  await t.throwsAsync(check([put('a'), 'crash'], 'b'), { message })
  await t.throwsAsync(check([put('a'), 'crash', get('b'), put('b')], 'b'), { message })
  await t.throwsAsync(check([put('a'), refused('b', 'a'), 'crash'], 'b'), { message })
  await t.throwsAsync(check([put('a'), 'crash', refused('b', 'c')], 'a'), { message })
  await t.throwsAsync(check([add(2, 2), add(3, 5), 'crash'], 4), { message })
  await t.throwsAsync(check([add(2, 2), 'crash', add(3, 2)], 2), { message })
})

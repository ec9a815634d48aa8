/** The filter on columns of doubles against the exact evaluator, with numbers that doubles cannot tell apart. */
import test from 'ava'
import { randomOf } from '../../../scripts/harness/random.ts'
import type { Condition } from '../../../server/data/expression/bound.ts'
import { compileCondition } from '../../../server/data/expression/condition.ts'
import { normalizeNumber } from '../../../server/data/model/number.ts'
import { columnValue } from '../../../server/engine/vectors/column-value.ts'
import { compileFilter } from '../../../server/engine/vectors/filter.ts'
import { CHUNK } from '../../../server/engine/vectors/kernel.ts'

const signed = (texts: string) => texts.split(/\s+/).flatMap(text => [text, `-${text}`].map(normalizeNumber))
const SHORT = signed('0 1 0.1 1e-130 1790000000000000000 999999999999999 9.99999999999999e125')
const LONG = signed(`1790000000000000001 1790000000000000002 1790000000000000003 1789999999999999999
  1.00000000000000000001 1.0000000000000002 0.99999999999999999999 0.10000000000000000001 0.09999999999999999999
  1.00000000000000000001e-130 9.9999999999999999999999999999999999999e125 9007199254740993 9007199254740992`)
const ITEMS = [{}, ...[...SHORT, ...LONG].map(N => ({ n: { N } }))] as { n?: { N: string } }[]
const COLUMN = Float64Array.from({ length: CHUNK }, (_, slot) => columnValue(ITEMS[slot]?.n))

function conditionOf(random: ReturnType<typeof randomOf>, constants: string[], depth = 2): Condition {
  const [n, value] = [{ path: ['n'] }, () => ({ value: { N: random.pick(constants) } })]
  const term = () => conditionOf(random, constants, depth - 1)
  const comparator = random.pick(['=', '<>', '<', '<=', '>', '>='])
  const leaves = [
    () => ({ kind: 'compare', comparator, left: n, right: value() }),
    () => ({ kind: 'compare', comparator, left: value(), right: n }),
    () => ({ kind: 'between', operand: n, low: value(), high: value() }),
    () => ({ kind: 'between', operand: value(), low: n, high: value() }),
    () => ({ kind: 'between', operand: value(), low: value(), high: n }),
    () => ({ kind: 'in', operand: n, choices: [value(), value()] }),
    () => ({ kind: 'in', operand: value(), choices: [n, value()] }),
  ]
  const trees = [
    () => ({ kind: 'not', term: term() }),
    () => ({ kind: random.pick(['and', 'or']), terms: [term(), term()] }),
  ]
  return random.pick<() => object>(depth > 0 && random.chance(0.6) ? trees : leaves)() as Condition
}

function verdicts(seed: number, constants: string[]) {
  const condition = conditionOf(randomOf(seed, 0), constants)
  const passed = compileFilter(condition, ['n'])(COLUMN, 0)
  const matches = compileCondition(condition)
  return {
    candidates: ITEMS.filter((_, slot) => passed[slot]),
    matching: ITEMS.filter(item => matches(item)),
    text: JSON.stringify(condition),
  }
}

test('every matching item stays a candidate', t => {
  for (let seed = 0; seed < 2000; seed++) {
    const { candidates, matching, text } = verdicts(seed, [...SHORT, ...LONG])
    const missed = matching.filter(item => !candidates.includes(item))
    t.deepEqual(missed, [], text)
  }
})

test('constants of up to 15 digits leave no other candidate', t => {
  for (let seed = 0; seed < 500; seed++) {
    const { candidates, matching, text } = verdicts(seed, SHORT)
    t.true(candidates.length === matching.length && candidates.every(item => matching.includes(item)), text)
  }
})

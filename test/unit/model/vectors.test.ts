/** The shortcuts for lists of floating-point numbers agree with the general code. */
import test from 'ava'
import { printItem } from '../../../server/data/model/json.ts'
import { fractionSize, normalizeNumber, numberSize } from '../../../server/data/model/number.ts'
import { itemSize } from '../../../server/data/model/size.ts'
import { validateItem } from '../../../server/data/model/value.ts'
import { floatsOf, listOf } from '../../../server/data/model/vector.ts'
import fc from '../../helpers/fast-check.ts'

const float = fc.float({ noNaN: true, noDefaultInfinity: true })

test('a fraction takes the shortcut only if it is normalized', t => {
  fc.assert(
    fc.property(fc.stringMatching(/^-?[001-9]{1,3}\.[001-9]{0,37}$/), text => {
      // The exponent forces the general code.
      if (fractionSize(text) > 0)
        t.deepEqual([normalizeNumber(`${text}e0`), fractionSize(text)], [text, numberSize(text)])
    }),
  )
  t.deepEqual(['-0.05', '0.50', '00.5', '.5', '0.0', '0.5\n'].map(fractionSize), [3, 0, 0, 0, 0, 0])
})

test('an item with a long list has the usual size and text', t => {
  const other = fc.constantFrom([], [{ S: '"' }])
  fc.assert(
    fc.property(fc.array(float, { minLength: 60, maxLength: 70 }), other, (floats, rest) => {
      const item = {
        'a"': { S: '\n' },
        v: { L: [...floats.map(number => ({ N: String(number) })), ...rest] },
        1: { N: '1' },
      }
      t.is(validateItem(item), itemSize(item))
      t.is(printItem(item), JSON.stringify(item))
    }),
  )
  t.throws(() => validateItem({ v: { L: [{ N: '0.5', S: 'x' }] } }), { message: /more than one/ })
})

test('a printed float is read back as the same float', t => {
  fc.assert(fc.property(float, number => t.true(floatsOf(listOf(Float32Array.of(number)).L!)[0] === number)))
})

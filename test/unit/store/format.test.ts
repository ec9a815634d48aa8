import test from 'ava'
import { NewerFormatError } from '../../../server/base/fatal-error.ts'
import { decodeFormat, decodeStoreFormat, encodeFormat, type Format } from '../../../server/engine/store/format.ts'

const NO_FLAGS = { hasHiddenKeys: false, hasSharedPieces: false, isEncrypted: false }

test('the numbers that releases have stored keep their meaning', t => {
  const stored: [number, Format][] = [
    [4, { layout: 4 }],
    [7, { layout: 7 }],
    [57, { layout: 7, hasHiddenKeys: true }],
    [105, { layout: 5, hasSharedPieces: true }],
    [1006, { layout: 6, isEncrypted: true }],
    [1057, { layout: 7, hasHiddenKeys: true, isEncrypted: true }],
    [1105, { layout: 5, hasSharedPieces: true, isEncrypted: true }],
  ]
  for (const [number, format] of stored) {
    t.is(encodeFormat(format), number)
    t.deepEqual(decodeFormat(number, 'It is'), { ...NO_FLAGS, ...format })
  }
})

test('an unknown layout or flag is refused as newer', t => {
  for (const number of [8, 58, 108, 1008, 207, 257, 507, 1207, 2007, 10_007])
    t.throws(() => decodeFormat(number, 'It is'), {
      instanceOf: NewerFormatError,
      message: `It is of a newer Tavola (format ${number}, which this one does not know). Start the newer one.`,
    })
})

test('a store cannot have the flags of entries', t => {
  t.like(decodeStoreFormat(57), { layout: 7, hasHiddenKeys: true })
  for (const number of [107, 1007]) t.throws(() => decodeStoreFormat(number), { instanceOf: NewerFormatError })
})

test('a malformed number is not taken for that of a newer version', t => {
  for (const number of [-1, 6.5, Number.NaN]) t.throws(() => decodeFormat(number, 'It is'), { instanceOf: TypeError })
})

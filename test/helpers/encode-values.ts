import { finishKey, startKey, writeValue } from '../../server/data/codec/order.ts'
import type { AttributeValue } from '../../server/data/model/item.ts'

/** Encodes and concatenates S, N or B values. */
export function encodeValues(values: AttributeValue[]): Buffer {
  const writer = startKey()
  for (const value of values) writeValue(writer, value)
  return finishKey(writer)
}

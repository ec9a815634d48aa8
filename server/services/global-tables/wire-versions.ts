/** Versions travel as JSON. All regions encode keys alike, because they share the key schema and the secret. */

import { rowKey } from '../../data/codec/key.ts'
import { printItem } from '../../data/model/json.ts'
import { validateItemKey } from '../../data/model/key.ts'
import type { KeySchema } from '../../data/model/schema.ts'
import { itemSize } from '../../data/model/size.ts'
import { MAX_ITEM_SIZE } from '../../data/model/value.ts'
import type { Version } from '../../engine/partition/versions.ts'
import { JsonText } from '../../gateway/operation.ts'
import type { Answer } from './peer-client.ts'

/** Returns an answer with the members of `rest`. Items are spliced in without being parsed. */
export function answerWith(versions: Version[], rest: object): JsonText {
  const texts = versions.map(({ key, image, stamp }) => {
    const content = image ? `"item":${image.json}` : `"key":"${key.toString('base64')}"`
    return `{"time":${stamp.time},"origin":"${stamp.origin}",${content}}`
  })
  return new JsonText(`{"versions":[${texts}],${JSON.stringify(rest).slice(1)}`)
}

/** Like restored items, these may break rules that came after they were written. Errors: a version is malformed. */
export function versionsOf(schema: KeySchema, { versions }: Pick<Answer<'Pull'>, 'versions'>): Version[] {
  return versions.map(({ time, origin, key, item }): Version => {
    const stamp = { time, origin }
    if (!item) {
      const bytes = Buffer.from(key!, 'base64')
      if (bytes.readInt32BE() === -1) throw new RangeError('no key has this hash')
      return { key: bytes, image: undefined, stamp }
    }
    validateItemKey(schema, item)
    const size = itemSize(item)
    if (size > 2 * MAX_ITEM_SIZE) throw new RangeError('the item is too large')
    return { key: rowKey(schema, item), image: { json: printItem(item), size }, stamp }
  })
}

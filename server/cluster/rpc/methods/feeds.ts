/** The methods with which index senders call index receivers. */
import type { FeedRow } from '../../../engine/replica/indexes/rows.ts'
import { bytes, image, json, list, nothing, number, optional, stamp, struct, text } from '../codecs.ts'
import { type Codec, method } from '../method.ts'

const optionalImage = optional(image)

const row: Codec<FeedRow> = {
  write(out, { key, image }) {
    out.bytes(key)
    optionalImage.write(out, image)
  },
  read: fields => ({ key: fields.bytes(), image: optionalImage.read(fields) }),
}

const feedOf = struct({ source: text, position: number, rows: list(row) })

export const feed = method('feed', feedOf, nothing, (leader, { source, position, rows }) =>
  leader.feed(source, position, rows),
)
/** Only the partitions of global tables use this method. */
export const feedStamped = method(
  'feedStamped',
  struct({
    source: text,
    position: number,
    rows: list(struct<FeedRow>({ key: bytes, image: optionalImage, stamp: optional(stamp) })),
  }),
  nothing,
  (leader, { source, position, rows }) => leader.feed(source, position, rows),
)
export const consumed = method('consumed', json<string>(), json<number>(), (leader, source) => leader.consumed(source))

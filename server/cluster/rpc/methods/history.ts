/** The methods with which backups and exports read a partition's rows and log. */

import type { HistoryPage, Settled } from '../../../engine/replica/reads/history.ts'
import type { LoggedEntry, Position } from '../../../ports/log/log.ts'
import { bytes, image, json, list, nothing, number, optional, struct } from '../codecs.ts'
import { type Codec, method } from '../method.ts'

const optionalBytes = optional(bytes)
const historyPage = struct<HistoryPage>({ position: number, next: optionalBytes, rows: list(image) })
const entry = struct<LoggedEntry>({ position: number, bytes })

const settledEnd: Codec<Settled> = {
  write(out, { position, ...times }) {
    out.json(position)
    out.json(times)
  },
  read: fields => ({ position: fields.json<Position>(), ...fields.json<object>() }),
}

type EntriesRequest = { after: Position; maxBytes: number }
type RetainRequest = { holder: string; after?: Position }

export const rows = method('history.rows', optionalBytes, historyPage, ({ history }, after) => history.rows(after))
export const entries = method(
  'history.entries',
  json<EntriesRequest>(),
  list(entry),
  ({ history }, { after, maxBytes }) => history.entries(after, maxBytes),
)
export const settled = method('history.settled', json<number>(), settledEnd, ({ history }, time) =>
  history.settled(time),
)
export const retain = method('history.retain', json<RetainRequest>(), json<Position>(), ({ history }, request) =>
  history.retain(request.holder, request.after),
)
export const release = method('history.release', json<string>(), nothing, ({ history }, holder) =>
  history.release(holder),
)

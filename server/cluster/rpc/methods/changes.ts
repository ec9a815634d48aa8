/** The methods that read a partition's stream records. */
import type { ChangeRow, ChangesPage, ChangesRequest, ShardState } from '../../../engine/partition/command.ts'
import { bigint, bytes, json, list, optional, struct, text } from '../codecs.ts'
import { FrameReader } from '../frames.ts'
import { type Codec, method } from '../method.ts'

const optionalSequence = optional(bigint)
const optionalText = optional(text)

const shardMembers = { since: bigint, until: optionalSequence, trimmed: bigint, next: bigint }
const shardState = struct<ShardState>(shardMembers)

/** `last` ends the frame if the page has it. */
const shardStateWithLast: Codec<ShardState> = {
  write(out, state) {
    shardState.write(out, state)
    if (state.last !== undefined) out.bigint(state.last)
  },
  read(fields) {
    const state = shardState.read(fields)
    const rest = fields.rest()
    return rest.length === 0 ? state : { ...state, last: new FrameReader(rest).bigint() }
  },
}

const changesRequest: Codec<ChangesRequest> = {
  write(out, { from, ...rest }) {
    out.bigint(from)
    out.json(rest)
  },
  read(fields) {
    const from = fields.bigint()
    return { ...fields.json<Omit<ChangesRequest, 'from'>>(), from }
  },
}

type RowFacts = Pick<ChangeRow, 'time' | 'byService' | 'keys' | 'trace'> & Partial<Pick<ChangeRow, 'before' | 'after'>>

const row: Codec<ChangeRow> = {
  write(out, { sequence, key, oldImage, newImage, ...facts }) {
    out.bigint(sequence)
    out.json(facts)
    bytes.write(out, key as Buffer)
    optionalText.write(out, oldImage)
    optionalText.write(out, newImage)
  },
  read(fields) {
    const sequence = fields.bigint()
    const { time, byService, before, after, keys, trace } = fields.json<RowFacts>()
    const key = fields.bytes()
    const oldImage = optionalText.read(fields)
    const newImage = optionalText.read(fields)
    const change = { sequence, time, byService, key, ...(keys && { keys }), before, after, oldImage, newImage }
    return trace === undefined ? change : { ...change, trace }
  },
}

const changesPage = struct<ChangesPage>({ ...shardMembers, resume: optionalSequence, rows: list(row) })

export const shard = method('changes.shard', json<string>(), optional(shardStateWithLast), ({ changes }, label) =>
  changes.shard(label),
)
export const read = method('changes.read', changesRequest, optional(changesPage), ({ changes }, request) =>
  changes.read(request),
)

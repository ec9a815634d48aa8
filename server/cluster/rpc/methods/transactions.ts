/** The methods for a leader's part in transactions; see engine/partition/transaction.ts. */
import type {
  CheckAnswer,
  CheckRequest,
  CommitAnswer,
  CommitRequest,
  Participant,
  PrepareRequest,
  ReadAnswer,
  Token,
  TokenState,
  TransactionResult,
  Vote,
} from '../../../engine/partition/transaction.ts'
import type { Held } from '../../../engine/replica/transactions/peers.ts'
import { actions, bytes, image, json, jsonWith, list, nothing, optional, struct, text } from '../codecs.ts'
import { type Codec, method, onceOnly } from '../method.ts'

function withActions<T extends Pick<PrepareRequest, 'actions'>>(): Codec<T> {
  return jsonWith<T, 'actions'>('actions', actions)
}

/** Restores the `token` member, which JSON drops when it is undefined. */
function withToken<T extends { token: unknown }>(inner: Codec<T>): Codec<T> {
  const read: Codec<T>['read'] = fields => {
    const { token, ...rest } = inner.read(fields)
    return { ...rest, token } as T
  }
  return { write: inner.write, read }
}

const keys = list(bytes)
const optionalImages = list(optional(image))

const readAnswer: Codec<ReadAnswer> = {
  write(out, answer) {
    const { images, ...rest } = { images: undefined, ...answer }
    out.json(rest)
    if (images) optionalImages.write(out, images)
  },
  read(fields) {
    const rest = fields.json<{ held: number[] } | { watch?: string }>()
    return 'held' in rest ? rest : { images: optionalImages.read(fields), watch: rest.watch }
  },
}

const flag: Codec<boolean> = { write: (out, value) => out.u8(value ? 1 : 0), read: fields => fields.u8() === 1 }
const readRequest = struct({ watch: flag, keys })
const changedRequest = struct({ watch: text, keys })

type Resolution = { held: Held; ending: TransactionResult }
type Question = { transaction: string; participant: Participant }

export const prepare = onceOnly('prepare', withActions<PrepareRequest>(), json<Vote>(), ({ transactions }, request) =>
  transactions.prepare(request),
)
export const check = method(
  'check',
  withToken(withActions<CheckRequest>()),
  json<CheckAnswer>(),
  ({ transactions }, request) => transactions.check(request),
)
export const commit = onceOnly(
  'commit',
  withToken(withActions<CommitRequest>()),
  json<CommitAnswer>(),
  ({ transactions }, request) => transactions.commit(request),
)
export const resolve = method('resolve', json<Resolution>(), nothing, ({ transactions }, { held, ending }) =>
  transactions.resolve(held, ending),
)
export const abandon = method('abandon', json<string>(), nothing, ({ transactions }, transaction) =>
  transactions.abandon(transaction),
)
export const token = method('token', json<Token>(), optional(json<TokenState>()), ({ transactions }, token) =>
  transactions.token(token),
)
export const outcome = method(
  'outcome',
  json<Question>(),
  json<TransactionResult | 'running'>(),
  ({ transactions }, { transaction, participant }) => transactions.outcome(transaction, participant),
)
export const read = method('read', readRequest, readAnswer, ({ transactions }, { keys, watch }) =>
  transactions.read(keys, watch),
)
export const changed = method('changed', changedRequest, json<number[]>(), ({ transactions }, { watch, keys }) =>
  transactions.changed(watch, keys),
)
export const holds = method('holds', json<Held[]>(), json<boolean[]>(), ({ transactions }, prepares) =>
  transactions.holds(prepares),
)

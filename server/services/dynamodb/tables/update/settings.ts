/** Applies changes of the stream, encryption, simple settings, on-demand and warm throughput. */

import { endOfStream, RETENTION_MS } from '../../../../cluster/state/tables/table-streams.ts'
import { invalidParameter, validation } from '../../../../data/model/errors.ts'
import { isGlobal } from '../../../../data/model/replication-group.ts'
import { plainValuesOfRequest } from '../../../../data/model/simple-settings.ts'
import { checkHashedStream, defineEncryption } from '../encryption.ts'
import { DAY, formatTime, HOUR, SECOND, since, subscriberLimit } from '../limits.ts'
import { checkCeilings, effectiveCeilings, warm } from '../on-demand.ts'
import type { UpdateRequest } from '../request.ts'
import { streamLabel } from '../stream.ts'
import { type Change, type Context, done, updating } from './change.ts'

const MAX_CLASS_UPDATES = 2
const CLASS_WINDOW = 30 * DAY
const FREE_ENCRYPTION_CHANGES = 4
const ENCRYPTION_PAUSE = 6 * HOUR

export function changeStream(
  change: Change,
  { StreamSpecification: requested }: UpdateRequest,
  { now }: Context,
): Change {
  if (!requested) return change
  const { name, stream, latestStreamLabel, pastStreams = [] } = change.record
  if (requested.StreamEnabled) {
    if (stream) throw validation(`Table already has an enabled stream: TableName: ${name}`)
    checkHashedStream(change.record, requested.StreamViewType)
    const next = {
      stream: { viewType: requested.StreamViewType! },
      latestStreamLabel: streamLabel(now, latestStreamLabel),
    }
    return updating(change, 'STREAM', next, next)
  }
  if (isGlobal(change.record)) throw invalidParameter('Disabling Stream is not allowed for a Global Table replica.')
  if (!stream) throw validation(`Table has no stream to disable: TableName: ${name}`)
  const past = { label: latestStreamLabel!, viewType: stream.viewType, endedAt: endOfStream(change.record, now) }
  const readable = pastStreams.filter(({ endedAt }) => endedAt > now - RETENTION_MS)
  return updating(change, 'STREAM', { stream: undefined, pastStreams: [...readable, past] }, { stream: undefined })
}

export function changeEncryption(change: Change, request: UpdateRequest, { call, now }: Context): Change {
  const { SSESpecification: requested } = request
  if (!requested) return change
  const { record } = change
  const sse = defineEncryption(requested, call)
  if (!sse && !record.sse) throw invalidParameter('Table is already encrypted by default')
  const sameKey = sse?.keyArn === record.sse?.keyArn
  // DynamoDB accepts the current key again unless it is given by its ARN.
  if (sameKey && requested.KMSMasterKeyId?.startsWith('arn:')) {
    throw invalidParameter(
      'Table is already encrypted with given KMSMasterKeyId. Use KMSMasterKeyId parameter if you want to change Master Key',
    )
  }
  const changes = since(record.sseChanges, now - DAY)
  checkEncryptionChanges(changes, now)
  const next = { sse, sseChanges: [...changes, now] }
  // When encryption is disabled, the response still shows the old key.
  return sse
    ? done(change, next, { ...next, inProgress: 'ENCRYPTION' })
    : done(change, next, { inProgress: 'ENCRYPTION' })
}

function checkEncryptionChanges(changes: number[], now: number): void {
  const last = changes.at(-1)
  if (changes.length < FREE_ENCRYPTION_CHANGES || last === undefined || now >= last + ENCRYPTION_PAUSE) return
  throw subscriberLimit(
    `Encryption mode changes are limited in the 24h window ending at ${formatTime(now)}. After the first ${FREE_ENCRYPTION_CHANGES} change, each subsequent change in the same window can be performed at most once every ${ENCRYPTION_PAUSE / SECOND} seconds. Number of updates today: ${changes.length}. Last change at ${formatTime(last)}. Next change can be made at ${formatTime(last + ENCRYPTION_PAUSE)}`,
  )
}

export function changeTableClass(change: Change, { TableClass: requested }: UpdateRequest, { now }: Context): Change {
  const { tableClass } = change.record
  if (requested === undefined) return change
  const updates = since(tableClass?.updates, now - CLASS_WINDOW)
  if (updates.length >= MAX_CLASS_UPDATES) {
    throw subscriberLimit(`Updates to TableClass are limited to ${MAX_CLASS_UPDATES} times in 30 day(s).`)
  }
  if (requested === (tableClass?.class ?? 'STANDARD')) return change
  return updating(change, 'TABLE_CLASS', {
    tableClass: { class: requested, lastUpdate: now, updates: [...updates, now] },
  })
}

export function changePlainSettings(change: Change, request: UpdateRequest): Change {
  const values = plainValuesOfRequest(request)
  return Object.keys(values).length === 0 ? change : done(change, values)
}

/** The response echoes the -1 that removes a maximum. */
export function changeCeilings(change: Change, { OnDemandThroughput: requested }: UpdateRequest): Change {
  if (!requested) return change
  const { billingMode, onDemandThroughput } = change.record
  checkCeilings(requested, billingMode, {}, 'UpdateTable')
  const ceilings = { ...onDemandThroughput, ...requested }
  const next = { onDemandThroughput: effectiveCeilings(ceilings) }
  const shown = { onDemandThroughput: ceilings }
  return done(change, next, shown)
}

export function changeWarmThroughput(change: Change, { WarmThroughput: requested }: UpdateRequest): Change {
  if (!requested) return change
  const warmThroughput = warm(change.record.warmThroughput, requested, 'CURRENT', {})
  return done(change, { warmThroughput }, { inProgress: 'WARM_THROUGHPUT' })
}

/** Throttles the requests to a table as its tag `tavola:throttle` asks, so that developers can test their retries. */
import { validation } from '../../data/model/errors.ts'
import type { TableRecord } from '../../data/model/table.ts'
import {
  LIMIT_CAUSES,
  limitExceeded,
  OVERLOAD_CAUSES,
  overloaded,
  type Throttled,
} from '../../data/model/throttling.ts'
import type { Action, Screen } from './screened.ts'

const TAG = 'tavola:throttle'

/** `Reason 2/5` refuses the first two of every five requests that the reason fits. */
const VALUE = /^(\w+)(?: (\d{1,9})\/([1-9]\d{0,8}))?$/

type Refusal = (action: Action, index: string | undefined) => Throttled | undefined

export function simulatedThrottling(): Screen {
  const screens = new WeakMap<TableRecord, Screen>()
  return (table, action, index) => {
    let screen = screens.get(table)
    if (!screen) screens.set(table, (screen = screenOf(table)))
    return screen(table, action, index)
  }
}

function screenOf(table: TableRecord): Screen {
  const value = table.tags.find(({ Key }) => Key === TAG)?.Value
  if (value === undefined) return () => undefined
  const [, reason = '', refused = 1, period = 1] = VALUE.exec(value) ?? []
  const refusal = limitRefusal(table, reason) ?? overloadRefusal(reason)
  // A misspelt tag must not let a test of retries pass without any retry.
  if (!refusal) return () => invalidTag(value)
  let count = 0
  return (_, action, index) => {
    const error = refusal(action, index)
    if (!error || count++ % Number(period) >= Number(refused)) return undefined
    error.cause = 'simulated'
    return error
  }
}

function limitRefusal(table: TableRecord, reason: string): Refusal | undefined {
  const access = /^(Table|Index)Read/.test(reason) ? 'read' : 'write'
  const blamed = reason.startsWith('Index') ? table.globalIndexes[0]?.id : undefined
  const cause = LIMIT_CAUSES.find(each => limitExceeded(each, access, table, blamed).reason === reason)
  if (!cause) return undefined
  return (action, index) => {
    if (access === 'write') return action === 'read' ? undefined : limitExceeded(cause, access, table, blamed)
    const fits = action === 'read' && (index === undefined) === (blamed === undefined)
    return fits ? limitExceeded(cause, access, table, index) : undefined
  }
}

function overloadRefusal(reason: string): Refusal | undefined {
  const cause = OVERLOAD_CAUSES.find(each => overloaded(each).reason === reason)
  return cause && !reason.startsWith('Index') ? () => overloaded(cause) : undefined
}

function invalidTag(value: string): Error {
  return validation(
    `The table's tag ${TAG} has the invalid value "${value}". Use a throttling reason and an optional fraction, such as ` +
      '"TableWriteProvisionedThroughputExceeded 1/3". A reason that begins with Index needs a global secondary index.',
  )
}

/** Operations of the Lambda API resemble DynamoDB's, but have their own context and success status. */

import type { Streams } from '../../../cluster/router/streams.ts'
import type { TableRecord } from '../../../data/model/table.ts'
import type { Infer, Structure } from '../../../gateway/shape/shape.ts'
import type { TriggerTarget } from '../targets.ts'
import type { Triggers } from '../triggers.ts'

export type TriggerCall = {
  triggers: Triggers
  streams: Pick<Streams, 'find'>
  /** Returns the reason why a target cannot be called, if there is one. */
  refusal(target: TriggerTarget): Promise<string | undefined>
  region: string
  account: string
  now(): number
  meter: { touched(table: TableRecord): void }
}

export type TriggerOperation<S extends Structure = Structure> = {
  name: string
  /** The HTTP status of a successful response. */
  status: number
  input: S
  /** Returns the body of the response, if it has one. */
  handle(input: Infer<S>, call: TriggerCall): Promise<object | undefined>
}

/** Infers the handler's input type from the shape. */
export function triggerOperation<S extends Structure>(definition: TriggerOperation<S>): TriggerOperation<S> {
  return definition
}

/** What the operations of the Lambda API share. */

import type { Streams } from '../../../cluster/router/streams.ts'
import type { TableRecord } from '../../../data/model/table.ts'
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

export const MAPPINGS_PATH = /^\/2015-03-31\/event-source-mappings\/{0,2}(?:\?|$)/
export const MAPPING_PATH = /^\/2015-03-31\/event-source-mappings\/(?<UUID>[^/?]+)\/?(?:\?|$)/
export const TAGS_PATH = /^\/2017-03-31\/tags\/(?<Resource>[^?]+)/

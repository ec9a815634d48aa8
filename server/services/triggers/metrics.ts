/** The metrics of triggers that this process runs, named after those of Lambda's event source mappings. */
import { counters, type Definition } from '../../telemetry/definition.ts'
import type { TriggerCounters } from './counters.ts'

/** Only their IDs tell triggers apart whose URLs differ in a secret. */
const LABELS = ['table', 'function', 'trigger']

export function triggerMetrics(series: () => TriggerCounters[]): Definition[] {
  const read = (value: (one: TriggerCounters) => number) =>
    series().map(one => ({ labels: one.labels, value: value(one) }))
  const counter = counters(LABELS, read)
  return [
    {
      name: 'tavola_trigger_iterator_age_seconds',
      help: 'Age of the last delivered record at its delivery, or of the first waiting one, in the slowest shard.',
      kind: 'gauge',
      labels: LABELS,
      read: () => read(({ iteratorAge }) => iteratorAge / 1000),
    },
    counter('tavola_trigger_invocations_total', 'Function invocations, including retries.', one => one.invocations),
    counter('tavola_trigger_errors_total', 'Invocations that failed or timed out.', one => one.errors),
    counter('tavola_trigger_throttles_total', 'Invocations refused with status 429.', one => one.throttles),
    counter(
      'tavola_trigger_dead_letters_total',
      'Change records that were given up and reported to the failure destination, if any.',
      one => one.deadLetters,
    ),
    counter(
      'tavola_trigger_filtered_records_total',
      'Change records that were dropped because they matched no filter.',
      one => one.filtered,
    ),
    counter('tavola_trigger_gaps_total', 'Times that changes expired before the trigger read them.', one => one.gaps),
  ]
}

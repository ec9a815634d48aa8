/**
 * Finds and marks the teams' consumers that lose changes when a stream's oldest messages are removed. That must happen
 * first, because NATS then moves each consumer past the gap and keeps no trace of it.
 */
import type { ConsumerInfo, JetStreamManager, StreamAPI } from '@nats-io/jetstream'
import { GAP_MARK, hasGap, skipsGaps, TEAM_PREFIX } from '../gaps.ts'

/** `place` is the first message that a consumer needs. It `isReceived` if only acknowledgements are missing. */
type Need = { consumer: ConsumerInfo; place: number; isReceived: boolean }

/** A pause outlasts the port's waiting rounds, which NATS would serve despite the mark. */
const PAUSE_MS = 60_000
/** Two passes mark a consumer. Further ones wait for its pause, and find those that were created meanwhile. */
const MAX_PASSES = 10
const NEVER = Number.POSITIVE_INFINITY

/**
 * Prepares the removal of the messages before the place `due`, and returns the place before which they may be removed.
 * That is earlier if a consumer is still working on some of them, unless those were `overdue` in the previous cleanup.
 */
export async function markGaps(manager: JetStreamManager, stream: string, due: number, overdue: number) {
  const paused = new Set<string>()
  let [before, hasMarked] = [due, false]
  for (let pass = 0; pass < MAX_PASSES; pass++) {
    const needs: Need[] = []
    for (const consumer of await teamConsumers(manager, stream))
      if (!hasGap(consumer.config) && !skipsGaps(consumer.config)) needs.push(await needOf(manager, consumer, before))
    // After a mark, the place is fixed, because the marked consumer might otherwise lose nothing.
    for (const { place, isReceived } of hasMarked ? [] : needs)
      if (isReceived && place >= overdue) before = Math.min(before, place)
    const losers = needs.filter(({ place }) => place < before)
    if (losers.length === 0) return before
    for (const { consumer } of losers) {
      const id = `${consumer.name} ${consumer.created}`
      // Only a position that was read during a pause is final.
      const isFinal = paused.has(id) && consumer.paused === true
      if (isFinal) await manager.consumers.update(stream, consumer.name, GAP_MARK)
      else if ((consumer.pause_remaining ?? 0) < PAUSE_MS * 1e6)
        await manager.consumers.pause(stream, consumer.name, new Date(Date.parse(consumer.ts!) + PAUSE_MS))
      hasMarked ||= isFinal
      paused.add(id)
    }
  }
  throw new Error(`the consumers of ${stream} kept changing while they were marked`)
}

/** It throws if a consumer has no leader, because NATS leaves such a consumer out of its list. */
export async function teamConsumers({ streams, consumers }: JetStreamManager, stream: string): Promise<ConsumerInfo[]> {
  const { consumer_count: count } = (await streams.info(stream)).state
  const listed = count === 0 ? [] : await Array.fromAsync(consumers.list(stream))
  if (listed.length < count) throw new Error(`only ${listed.length} of the ${count} consumers of ${stream} answer`)
  return listed.filter(({ name }) => name.startsWith(TEAM_PREFIX))
}

/** Returns the place of the first message from a place or a time on, or infinity if there is none. */
export async function firstPlace(
  streams: StreamAPI,
  stream: string,
  from: { seq: number } | { start_time: string },
  subject = '>',
): Promise<number> {
  // The client library declares this request only for direct reads, which a replica that lags may answer.
  const request = { seq: 0, ...from, next_by_subj: subject }
  const message = await streams.getMessage(stream, request)
  return message?.seq ?? NEVER
}

async function needOf({ streams }: JetStreamManager, consumer: ConsumerInfo, before: number): Promise<Need> {
  const { stream_name: stream, config, delivered, ack_floor: floor, num_ack_pending } = consumer
  const filters = config.filter_subjects ?? [config.filter_subject || '>']
  const next = async (seq: number) => {
    let first = NEVER
    for (const filter of seq < before ? filters : [])
      first = Math.min(first, await firstPlace(streams, stream, { seq }, filter))
    return first
  }
  // Of the changes before its creation, such a consumer wants only one for each subject.
  const wanted = config.deliver_policy === 'last_per_subject' ? await startOf(streams, consumer) : 1
  const unread = await next(Math.max(wanted, delivered.stream_seq + 1))
  let open = NEVER
  if (num_ack_pending > 0 && floor.stream_seq + 1 < before && !givesUp(consumer))
    // Before its first acknowledgement, a consumer's floor can be 0 wherever it began.
    open = await next(Math.max(wanted, floor.stream_seq + 1, floor.stream_seq ? 1 : await startOf(streams, consumer)))
  return { consumer, place: Math.min(unread, open), isReceived: unread >= before }
}

async function startOf(streams: StreamAPI, { stream_name: stream, config, created }: ConsumerInfo): Promise<number> {
  if (config.deliver_policy === 'all') return 1
  return config.opt_start_seq ?? firstPlace(streams, stream, { start_time: config.opt_start_time ?? created })
}

/**
 * A consumer that is reading gets its open changes first, until it gives them up after `max_deliver` attempts. Its floor
 * can stay at such a change, and then does not show what it needs.
 */
function givesUp({ config, delivered, ts }: ConsumerInfo): boolean {
  const lastAt = Date.parse(String(delivered.last_active))
  return (config.max_deliver ?? -1) > 0 && Date.parse(ts!) - lastAt < PAUSE_MS
}

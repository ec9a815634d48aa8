/**
 * Drains added NATS servers, and removes them from JetStream's membership. A server that is merely stopped would still
 * count towards the majority that creates streams.
 *
 * The removal takes the role of the placer by reporting with the lowest ID. It stores nothing, so the storage processes
 * use the servers again if it is interrupted. A server is removed only when every stream answers and none names it.
 */

import { Periodic } from '../../../../base/async/periodic.ts'
import { type Clock, sleep } from '../../../../base/clock.ts'
import { FatalError } from '../../../../base/fatal-error.ts'
import type { ListedStream, ListedStreams } from '../../../nats/stream-list.ts'
import { JetStream } from '../connection.ts'
import { FIRST_SET, tagsOfSet } from './layout.ts'
import { connectAsRemover, type RemoverOptions, removeMember } from './membership.ts'
import { type Report, ROUND_MS, sendReport } from './reports.ts'
import { type NatsServers, type PlacerOptions, survey } from './stream-placer.ts'

export type RemovalOptions = RemoverOptions &
  PlacerOptions & { clock: Clock; roundMs?: number; say(line: string): void }

/** The removal gives up after this many rounds in a row with an error. */
const MAX_FAILURES = 12
/** The storage processes have adopted a layout after this many rounds. */
const SETTLING_ROUNDS = 2

/** Returns the servers that were members. Errors: FatalError; LogUnavailable. */
export async function removeServers(names: string[], options: RemovalOptions): Promise<string[]> {
  const { clock, prefix, roundMs = ROUND_MS } = options
  const nats = await JetStream.connect(options)
  const report: Report = { id: '', loads: [] }
  const reporting = new Periodic(clock, roundMs / 2, () => sendReport(nats, prefix, report))
  try {
    // The streams are not moved unless the servers can be removed afterwards.
    await (await connectAsRemover(options)).close()
    reporting.start()
    const removed: string[] = []
    for (const name of names) {
      await drain(nats, names, report, name === names[0] ? SETTLING_ROUNDS : 0, options)
      if (await removeMember(name, names, options)) removed.push(name)
    }
    return removed
  } finally {
    reporting.stop()
    await nats.close()
  }
}

/** Resolves when the servers have had no stream for `rounds` rounds. Errors: FatalError. */
async function drain(nats: NatsServers, names: string[], report: Report, rounds: number, options: RemovalOptions) {
  const { clock, roundMs = ROUND_MS, say } = options
  let said = ''
  for (let clear = 0, failures = 0; ; await sleep(clock, roundMs)) {
    let left: string[]
    try {
      left = await drainStep(nats, names, report, options)
      failures = 0
    } catch (error) {
      if (error instanceof FatalError) throw error
      if (++failures >= MAX_FAILURES)
        throw new FatalError(`The servers cannot be drained: ${(error as Error).message}.`)
      clear = 0
      continue
    }
    clear = left.length === 0 ? clear + 1 : 0
    if (clear > rounds) return
    const line = `Waiting for ${left.length} of the streams, such as ${left[0]}.`
    if (left.length > 0 && line !== said) say((said = line))
  }
}

/** Starts the next moves, and returns the streams that are on the servers or may be. */
async function drainStep(nats: NatsServers, names: string[], report: Report, options: PlacerOptions) {
  const listed = await nats.list()
  const { layout, servers, moves, tooLarge, leftAnchors } = survey(listed, names, options)
  const held = listed.streams.filter(({ servers }) => servers.some(server => names.includes(server)))
  checkMovable(held, listed, tooLarge, options.prefix)
  Object.assign(report, { layout, servers: [...servers] })
  for (const { stream, to } of moves) await nats.place(stream, tagsOfSet(to))
  // The anchors go last, because they tell which other servers belong to the sets.
  const isDone = moves.length === 0 && listed.missing.length === 0 && !listed.streams.some(({ isMoving }) => isMoving)
  if (isDone && held.every(({ stream }) => leftAnchors.includes(stream)))
    for (const anchor of leftAnchors) await nats.delete(anchor)
  return [...held.map(({ stream }) => stream), ...listed.missing]
}

/** Errors: FatalError. */
function checkMovable(held: ListedStream[], { streams }: ListedStreams, tooLarge: string[], prefix: string): void {
  const [ofFirstSet] = tagsOfSet(FIRST_SET)
  if (held.some(({ tags, isMoving }) => !isMoving && tags.includes(ofFirstSet!)))
    throw new FatalError('One of these servers belongs to the first three, which cannot be removed.')
  const foreign = held.filter(({ subject }) => !subject.startsWith(`${prefix}.`)).map(({ stream }) => stream)
  if (foreign.length > 0)
    throw new FatalError(
      `These streams are not this installation's: ${foreign.join(', ')}. Give them the placement tag ${ofFirstSet}, or delete them.`,
    )
  const stuck = held.find(({ stream }) => tooLarge.includes(stream))
  // A stream that is being moved counts on both sides.
  if (stuck && !streams.some(({ isMoving }) => isMoving))
    throw new FatalError(`The other servers have no room for the stream ${stuck.stream}.`)
}

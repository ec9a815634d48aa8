/** Guides the switch of the writers from the source to the target. All tables are switched in the same pause. */
import { formatDuration } from '../progress.ts'
import { waitForBulkOperations } from './bulk-operations.ts'
import { newComparison } from './compare.ts'
import type { Context } from './context.ts'
import type { TableCopy } from './table-copy.ts'
import { denyWrites } from './write-denial.ts'

const REMINDER_MS = 10_000

export async function switchTables(context: Context, copies: TableCopy[]): Promise<void> {
  const { options, from } = context
  const forAll = (work: (copy: TableCopy) => Promise<void>) => Promise.all(copies.map(work))
  const names = copies.map(copy => copy.name)
  const listsBulk = await waitForBulkOperations(context, names)
  await getClose(context, copies)
  const effect = options.denyWrites ? 'The next step denies all writes' : 'Stop all programs that write'
  context.say(`The target is ready. ${effect} to ${names.join(', ')} at ${from.url}.`)
  await context.confirm()
  const start = context.now()
  if (options.denyWrites) await denyAll(context, copies)
  if (listsBulk) await waitForBulkOperations(context, names)
  context.say('Waiting for the last changes.')
  for (const copy of copies) copy.capture.drain()
  await context.waitUntil(() => quietGoal(copies), waitForQuiet(context, copies))
  await forAll(async ({ capture, name }) => {
    const { writes } = capture
    await context.waitUntil(`the stream of ${name} is read to its end`, capture.stop())
    if (capture.writes > writes)
      context.say(`${name}: Late changes were copied. If a program still writes to the source, run --verify now.`)
  })
  const doubtful = copies.filter(({ capture }) => !capture.isComplete)
  if (!options.skipComparison) await Promise.all(doubtful.map(copy => compare(context, copy)))
  await context.waitUntil(
    'the last changes are copied, also those whose writes got no answer',
    context.until(() => copies.every(copy => copy.isDrained)),
  )
  // No request can fail between the records, so either all tables are switched or none.
  for (const record of await Promise.all(copies.map(copy => copy.prepareSwitch()))) record()
  const outcome =
    options.skipComparison && doubtful.length > 0
      ? `The target may lack late changes of ${doubtful.map(copy => copy.name).join(', ')}, which --verify would list.`
      : 'The target has all changes.'
  context.say(`${outcome} That took ${formatDuration(context.now() - start)}.`)
}

/** Queues the keys that differ, as after a gap in the stream. */
async function compare(context: Context, { name, state }: TableCopy): Promise<void> {
  context.say(`${name}: Records of its stream may be late, so the tables are compared. Keep all writers stopped.`)
  state.update({ repair: newComparison(context.options.segments) })
  await context.until(() => !state.record.repair)
}

async function getClose(context: Context, copies: TableCopy[]): Promise<void> {
  while (true) {
    const start = context.now()
    await Promise.all(copies.map(copy => copy.catchUp()))
    const tookMs = context.now() - start
    // Even an idle source needs the rest of the running round and one more.
    const limitMs = context.timing.readyMs + 2 * Math.max(...copies.map(({ capture }) => capture.roundMs))
    if (tookMs <= limitMs) return
    context.say(
      `Catching up took ${formatDuration(tookMs)}, and the switch waits until it takes ${formatDuration(limitMs)}. ` +
        'If this repeats, raise --concurrency or the capacity limits, or write less to the source.',
    )
  }
}

/** All attempts end before a failure is thrown, so that undoing the switch knows their outcomes. */
async function denyAll(context: Context, copies: TableCopy[]): Promise<void> {
  const results = await Promise.allSettled(copies.map(({ pair, state }) => denyWrites(context, pair.source, state)))
  for (const result of results) if (result.status === 'rejected') throw result.reason
  context.say('Writes are denied. Ctrl-C allows them again without switching.')
}

function quietGoal(copies: TableCopy[]): string {
  const unquiet = copies.find(({ capture }) => !capture.isQuiet)
  return unquiet ? `${unquiet.capture.goal} and stays quiet` : 'the tables are compared'
}

async function waitForQuiet(context: Context, copies: TableCopy[]): Promise<void> {
  const isDone = () => copies.every(copy => copy.capture.isQuiet && !copy.state.record.repair)
  while (!isDone()) {
    const reminder = context.now() + REMINDER_MS
    const writes = copies.map(copy => copy.capture.writes)
    await context.until(() => isDone() || context.now() >= reminder)
    const written = copies.filter(({ capture }, i) => !capture.isQuiet && capture.writes > writes[i]!)
    for (const { name } of written) context.say(`${name}: The source is still being written.`)
  }
}

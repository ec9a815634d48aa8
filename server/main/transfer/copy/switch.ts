/** Guides the switch of the writers from the source to the target. All tables are switched in the same pause. */
import { formatDuration } from '../progress.ts'
import type { Context } from './context.ts'
import type { TableCopy } from './table-copy.ts'

/** The pause begins only when the copy can catch up this quickly. */
const READY_MS = 5000
const REMINDER_MS = 10_000

export async function switchTables(context: Context, copies: TableCopy[]): Promise<void> {
  const { options, from } = context
  const forAll = (work: (copy: TableCopy) => Promise<void>) => Promise.all(copies.map(work))
  await getClose(context, copies)
  const effect = options.denyWrites ? 'The next step denies all writes' : 'Stop all programs that write'
  context.say(`The target is ready. ${effect} to ${copies.map(copy => copy.name).join(', ')} at ${from.url}.`)
  await context.confirm()
  const start = context.now()
  if (options.denyWrites) await denyAll(context, copies)
  context.say('Waiting for the last changes.')
  for (const copy of copies) copy.capture.drain()
  await waitForQuiet(context, copies)
  await forAll(async ({ capture, name }) => {
    const { writes } = capture
    await capture.stop()
    if (capture.writes > writes)
      context.say(`${name}: Late changes were copied. If a program still writes to the source, run --verify now.`)
  })
  await context.until(() => copies.every(copy => copy.isDrained))
  await forAll(copy => copy.recordSwitch())
  context.say(`The target has all changes. That took ${formatDuration(context.now() - start)}.`)
}

async function getClose(context: Context, copies: TableCopy[]): Promise<void> {
  let start: number
  do {
    start = context.now()
    await Promise.all(copies.map(copy => copy.catchUp()))
  } while (context.now() - start > READY_MS)
}

/** If one table cannot be closed, the application must not be left without the others. */
async function denyAll(context: Context, copies: TableCopy[]): Promise<void> {
  const results = await Promise.allSettled(copies.map(copy => copy.denyWrites()))
  const failure = results.find(result => result.status === 'rejected')
  if (failure) {
    const allow = (copy: TableCopy) =>
      copy
        .allowWrites()
        .catch(({ message }: Error) =>
          context.say(
            `Writes to ${copy.pair.source.table} may still be denied: ${message}\nTo allow them, run the command with only --follow.`,
          ),
        )
    await Promise.all(copies.map(allow))
    throw failure.reason
  }
  context.say('Writes are denied. To allow them again without switching, run the command with only --follow.')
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

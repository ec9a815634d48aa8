/** Fills the target from a scan of the source. A segment's position is saved once its items are acknowledged. */
import { BatchWriter, type WriterOptions } from '../batch-writer.ts'
import { isExpired } from '../digest.ts'
import { scanTable } from '../parallel-scan.ts'
import { formatCount, formatDuration, Meter } from '../progress.ts'
import type { Context, Pair } from './context.ts'
import type { CopyState } from './state.ts'

export async function loadItems(context: Context, pair: Pair, state: CopyState, writes: WriterOptions): Promise<void> {
  const { endpoint, table, reads } = pair.source
  const timeToLive = context.options.skipExpired ? pair.timeToLive : undefined
  const start = performance.now()
  const meter = new Meter('item', state.record.loaded)
  const hide = context.progress.show(() => `${table.TableName}: copying, ${meter.text(table.ItemCount)}`)
  const writer = new BatchWriter(pair.target.endpoint, { ...writes, onWritten: meter.add })
  const saves: Promise<void>[] = []
  let expired = 0
  state.update({ hasItems: true })
  state.sync()
  const scan = { table: table.TableName, segments: state.record.load, limit: reads }
  await scanTable(endpoint, scan, async ({ segment, items, next }) => {
    const now = endpoint.now()
    const live = items.filter(item => !isExpired(item, timeToLive, now))
    const count = live.length
    expired += items.length - count
    for (const item of live) await writer.put(item)
    // The next page is read while this one is written.
    saves[segment] = Promise.all([saves[segment], writer.flush()]).then(() => {
      const { load, loaded } = state.record
      state.atomically(() => state.update({ load: load.with(segment, next), loaded: loaded + count }))
    })
    context.background(saves[segment])
  })
  await Promise.all(saves)
  hide()
  const skipped = expired > 0 ? `, and skipped ${formatCount(expired, 'expired item')}` : ''
  const time = formatDuration(performance.now() - start)
  context.say(`${table.TableName}: Copied ${formatCount(state.record.loaded, 'item')} in ${time}${skipped}.`)
}

/** Measures how fast a backlog of changes is published. */
import { jetstreamManager } from '@nats-io/jetstream'
import { freePorts } from '../../scripts/cluster/ports.ts'
import { waitFor } from '../../scripts/harness/wait.ts'
import { tavola } from '../contestants.ts'
import { endServer, load, makeFolder, startServer } from '../process.ts'
import { tableOf } from '../workload.ts'
import { publishing, type Servers, withNats } from './servers.ts'

/** Writes changes without NATS, restarts with it, and returns the changes published per second. */
export async function drain(setup: Servers, changes: number): Promise<number> {
  const table = { ...tableOf(changes, setup.bytes), name: 'drained', viewType: 'NEW_IMAGE' }
  const data = await makeFolder()
  const [port, later] = [await freePorts(1), await freePorts(1)]
  const first = await startServer(port, tavola().command(port, data), data)
  await load({ kind: 'fill', port, table })
  await endServer(first)
  const second = await startServer(later, tavola(publishing(setup)).command(later, data), data)
  const perSecond = await withNats(setup, async connection => {
    const manager = await jetstreamManager(connection)
    const stream = `tavola-changes-123456789012-${table.name}`
    const count = async () => (await manager.streams.info(stream).catch(() => undefined))?.state.messages ?? 0
    await waitFor('publishing begins', count, published => published > 0, { pauseMs: 5 })
    const [begin, before] = [performance.now(), await count()]
    const pace = { limitMs: 3_600_000, pauseMs: 20 }
    await waitFor(`${changes} changes are published`, count, published => published >= changes, pace)
    return (changes - before) / ((performance.now() - begin) / 1000)
  })
  await endServer(second)
  return perSecond
}

/** The steps of a replica with a local log. Each run ends with a check that no acknowledged write is missing. */
import assert from 'node:assert/strict'
import { join } from 'node:path'
import { systemClock } from '../../../server/base/clock.ts'
import { silent } from '../../../server/base/logger.ts'
import { untraced } from '../../../server/base/tracer.ts'
import { Replica } from '../../../server/engine/replica/replica.ts'
import { RocksEngine } from '../../../server/engine/store/engines/rocksdb/rocksdb.ts'
import { SyncFailed } from '../../../server/engine/store/failure.ts'
import { LocalLogStore } from '../../../server/ports/log/local/local.ts'
import { item, PLAIN, partitionSchema, put } from '../../unit/partition/fixtures.ts'
import { alone, endless, NotedIndexes } from '../../unit/replica/fakes.ts'
import { evict, failEachCall, folder, runSteps } from './each-call.ts'

export const PARTITION = '00000000-0000-4000-8000-000000000001'
const path = join(folder, PARTITION)
export const engine = new RocksEngine()
const deps = { clock: systemClock, tracer: untraced, logger: silent, node: 'n', engine, peers: alone }

let value = ''
let acknowledged: ReturnType<typeof put>[] = []
let logs: LocalLogStore | undefined
let replica: Replica | undefined

/** Does what a storage node does after a failure. */
async function leading(): Promise<Replica> {
  logs ??= await LocalLogStore.open(join(folder, 'log'), silent)
  if (replica?.damage instanceof SyncFailed) {
    const log = await logs.open(PARTITION, 0)
    const [start, { durable }] = [log.start(), replica.progress]
    await assert.rejects(replica.checkpoint())
    await replica.trim()
    assert.deepEqual([log.start(), replica.progress.durable], [start, durable])
    await replica.close('its sync has failed')
  }
  if (!replica || replica.closed)
    replica = await Replica.open(PARTITION, path, { ...deps, logs, indexes: new NotedIndexes() })
  const leader = replica.leader ?? (await replica.lead(endless, () => {}))
  await leader.adopt(partitionSchema(PLAIN))
  return replica
}

export async function stop(): Promise<void> {
  await replica!.close('the process ends')
  await logs!.close()
  logs = undefined
  evict()
}

export async function write({ leader }: Replica): Promise<void> {
  const command = put({ ...item('a', acknowledged.length), value: { S: value } })
  await leader!.write(command)
  acknowledged.push(command)
}

async function verify({ leader }: Replica): Promise<void> {
  for (const { key } of acknowledged) assert.ok((await leader!.get(key))?.json.includes(value), 'a write is lost')
}

export const flush = (replica: Replica) => replica.checkpoints.flush()
export const checkpoint = (replica: Replica) => replica.checkpoint()
export const compact = (replica: Replica) => replica.space.compact(true)
export const roll = () => logs!.startNewFile()

export function suspend(replica: Replica) {
  replica.suspension.unusedMs(0)
  return replica.suspend()
}

export async function failEachCallOf(
  steps: ((replica: Replica) => unknown)[],
  itemBytes: number,
  part?: string,
): Promise<void> {
  value = 'v'.repeat(itemBytes)
  const run = () => {
    acknowledged = []
    return runSteps([...steps, stop, verify, stop].map(step => async () => step(await leading())))
  }
  await failEachCall(run, { part })
  await engine.close()
}

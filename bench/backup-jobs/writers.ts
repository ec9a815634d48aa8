/** Lets API servers relay row objects to, and the controller rotate a key in, a modelled store, which has fixed delays and no limit of its own. */
import { setTimeout as sleep } from 'node:timers/promises'
import { NEVER_ABORTED as signal } from '../../server/base/async/signal.ts'
import { systemClock as clock } from '../../server/base/clock.ts'
import { silent as logger } from '../../server/base/logger.ts'
import { systemRandom as random } from '../../server/base/random.ts'
import { PARTS_AT_ONCE, SAVE_MS } from '../../server/cluster/jobs/parallel/part-worker.ts'
import { DataKey } from '../../server/ports/encryption/data-key.ts'
import { EncryptedObjects } from '../../server/ports/encryption/objects.ts'
import { FileKeyProvider } from '../../server/ports/encryption/providers/file.ts'
import { TableKeys } from '../../server/ports/encryption/table-keys.ts'
import { LocalMetadata } from '../../server/ports/metadata/local/local.ts'
import { MemoryObjectStore } from '../../server/ports/objects/memory.ts'
import type { ObjectStore } from '../../server/ports/objects/objects.ts'
import { PUTS_AT_ONCE, relayFrozenRows } from '../../server/services/backup/snapshots/frozen-rows.ts'
import { GuardedStore } from '../../server/services/backup/store/guarded-store.ts'
import { table } from '../report.ts'
import { median } from '../statistics.ts'

const DELAY_MS = { put: 120, mark: 40, read: 20 }
/** A part has 1 GiB of rows. */
const OBJECTS = 256
const ROTATED_OBJECTS = 2000
const BYTES = Buffer.of(1)
const GOAL = 0.8

class DelayedStore extends MemoryObjectStore {
  marks = 0

  override async put(name: string, bytes: Uint8Array): Promise<void> {
    const isMark = name.startsWith('installations/')
    this.marks += Number(isMark)
    await sleep(isMark ? DELAY_MS.mark : DELAY_MS.put)
    await super.put(name, bytes)
  }

  override async *get(name: string) {
    await sleep(DELAY_MS.read)
    yield* super.get(name)
  }

  override async *list(prefix: string) {
    await sleep(DELAY_MS.read)
    yield* super.list(prefix)
  }
}

export async function timeWriters(): Promise<string> {
  const lines: string[][] = []
  for (const servers of [1, 11]) lines.push(await measure(servers))
  return table(['servers', 'objects/s', 'of bare puts', 'marks per object', 'another put, ms', 'goal'], lines)
}

async function measure(servers: number): Promise<string[]> {
  const [store, metadata] = [new DelayedStore(), new LocalMetadata(':memory:', random)]
  const [controller, ...writers] = Array.from(
    { length: 1 + servers },
    () => new GuardedStore(store, { metadata, random }),
  )
  const parts = writers.flatMap(writer => Array.from({ length: PARTS_AT_ONCE }, () => relayPart(writer)))
  const start = performance.now()
  let seconds = 0
  const relaying = Promise.all(parts).then(() => (seconds = (performance.now() - start) / 1000))
  const others: number[] = []
  while (seconds === 0) {
    const before = performance.now()
    await controller!.put('archive', BYTES)
    others.push(performance.now() - before)
    await Promise.race([relaying, sleep(500)])
  }
  const objects = parts.length * OBJECTS
  const share = objects / seconds / ((parts.length * PUTS_AT_ONCE * 1000) / DELAY_MS.put)
  const figures = [(objects / seconds).toFixed(0), share.toFixed(2), (store.marks / objects).toFixed(2)]
  return [String(servers), ...figures, median(others).toFixed(0), share >= GOAL ? 'met' : 'MISSED']
}

function relayPart(objects: ObjectStore): Promise<unknown> {
  let [read, savedAt] = [0, performance.now()]
  const readObject = async () => ({ bytes: BYTES, sha256: '', items: 1, next: ++read < OBJECTS ? 'more' : undefined })
  const leaders = { detachedOn: () => ({ readObject, discard: async () => ({}) }) }
  const frozen = { partition: random.uuid(), start: 0, scanned: 0, from: 0, to: 1, nodes: ['node'] }
  const plan = { tableId: 'table', prefix: 'backups/', parts: [frozen] }
  const isSaveDue = () => performance.now() - savedAt >= SAVE_MS
  const save = async () => void (savedAt = performance.now())
  const part = { attempt: 'one', number: 0, plan, state: undefined, signal, isSaveDue, save }
  return relayFrozenRows(part, { objects, leaders, clock, logger } as never)
}

export async function timeRotation(): Promise<string> {
  const [store, metadata, key] = [new DelayedStore(), new LocalMetadata(':memory:', random), new DataKey()]
  const providers = [new FileKeyProvider(async () => [{ name: 'default', key }])]
  const keys = new TableKeys({ metadata, clock, logger }, { providers, bytesPerSecond: 1, checkMs: 1 })
  const objects = new EncryptedObjects(new GuardedStore(store, { metadata, random }), keys)
  await Promise.all(Array.from({ length: ROTATED_OBJECTS }, (_, at) => objects.put(`archives/table/${at}`, BYTES)))
  await keys.rotate('table', undefined, { isComplete: false })
  const start = performance.now()
  await Array.fromAsync(objects.reencrypt('table', (await keys.read('table'))!.record.keys.keyId, signal))
  return `A rotation rewrites ${((1000 * ROTATED_OBJECTS) / (performance.now() - start)).toFixed(0)} objects per second.`
}

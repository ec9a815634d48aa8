/** The decisions of the key manager that depend on time. */

import test from 'ava'
import { NEVER_ABORTED } from '../../server/base/async/signal.ts'
import { silent } from '../../server/base/logger.ts'
import { systemRandom } from '../../server/base/random.ts'
import { KeyManager, OUTAGE_MS, UNUSED_MS } from '../../server/cluster/controller/encryption/key-manager.ts'
import { DataKey } from '../../server/ports/encryption/data-key.ts'
import { FileKeyProvider } from '../../server/ports/encryption/providers/file.ts'
import { TableKeys } from '../../server/ports/encryption/table-keys.ts'
import { LocalMetadata } from '../../server/ports/metadata/local/local.ts'
import { checkKeyOwner } from '../../server/services/dynamodb/tables/encryption.ts'
import { flushTasks, ManualClock } from '../helpers/manual-clock.ts'

const master = new DataKey()

/** Starts a key manager for one backup. `after` advances the time, runs a round and returns the key record. */
async function managed(rotateMs?: number) {
  const state = { time: 0, isDown: false, backups: [{ tableId: 'id', name: 'gone' }] }
  const clock = { now: () => state.time, monotonic: () => state.time, after: () => () => {}, soon() {} }
  const deps = { metadata: new LocalMetadata(':memory:', systemRandom), clock, logger: silent }
  const read = async () => (state.isDown ? Promise.reject(new Error('down')) : [{ name: 'default', key: master }])
  const encryption = new TableKeys(deps, {
    providers: [new FileKeyProvider(read)],
    bytesPerSecond: 1,
    checkMs: 1,
    rotateMs,
  })
  const reporters = { report: async () => [] }
  const manager = new KeyManager({ ...deps, encryption, reporters, backedUpTables: async () => state.backups })
  await encryption.start()
  await manager.start(NEVER_ABORTED)
  const after = async (ms: number) => {
    state.time += ms
    await manager.reconcile()
    await flushTasks()
    return encryption.records.get('id')
  }
  await after(0)
  return { state, encryption, after }
}

test('an unreachable provider makes keys inaccessible only after five minutes', async t => {
  const { state, after } = await managed()
  state.isDown = true
  for (const ms of [1, OUTAGE_MS - 1]) t.falsy((await after(ms))!.inaccessible)
  t.regex((await after(1))!.inaccessible!.reason, /down/)
  state.isDown = false
  t.falsy((await after(1))!.inaccessible)
})

test('keys survive rotations, and are deleted a week after their last backup', async t => {
  const { state, encryption, after } = await managed(UNUSED_MS)
  const first = (await after(1))!.keys.keyId
  const { keys } = (await after(2 * UNUSED_MS))!
  t.deepEqual(
    (await encryption.wrapper.unwrap('id', keys)).map(({ id }) => id),
    [keys.keyId, first],
  )
  state.backups = []
  for (let weeks = 0; weeks < 2; weeks++) t.truthy(await after(UNUSED_MS))
  t.falsy(await after(1))
})

test('keys are kept for as long as NATS keeps changes that they may have encrypted', async t => {
  const { state, encryption, after } = await managed()
  encryption.settings.changesMs = 3 * UNUSED_MS
  state.backups = []
  for (let weeks = 0; weeks < 4; weeks++) t.truthy(await after(UNUSED_MS))
  t.falsy(await after(1))
})

test('an account other than the default one may name only its own keys', t => {
  const account = '222222222222'
  t.notThrows(() => checkKeyOwner(`alias/orders-${account}`, { account }))
  t.throws(() => checkKeyOwner('alias/orders-333333333333', { account }), { message: /ends with -222222222222/ })
})

test('keys from a file are checked again only when the file has changed', async t => {
  const metadata = new LocalMetadata(':memory:', systemRandom)
  const file = [{ name: 'default', key: new DataKey() }]
  const provider = new FileKeyProvider(async () => file)
  const clock = new ManualClock()
  const deps = { metadata, clock, logger: silent }
  const encryption = new TableKeys(deps, { providers: [provider], bytesPerSecond: 1e9, checkMs: 5000 })
  const backedUpTables = async () => [{ tableId: 'id', name: 'orders' }]
  const manager = new KeyManager({ ...deps, encryption, reporters: { report: async () => [] }, backedUpTables })
  await encryption.start()
  await manager.start(NEVER_ABORTED)
  await clock.advance(20_000)
  let unwraps = 0
  const unwrap = provider.unwrap.bind(provider)
  provider.unwrap = (...parameters) => {
    unwraps += 1
    return unwrap(...parameters)
  }
  await clock.advance(60_000)
  t.is(unwraps, 0)
  file[0] = { name: 'default', key: new DataKey() }
  await clock.advance(2000)
  t.regex(encryption.records.get('id')!.inaccessible!.reason, /wrong key/)
})

test('a data key does not keep the buffer alive in which it arrived', t => {
  const secret = Buffer.alloc(1000, 7).subarray(0, 32)
  const kept = new DataKey(secret).export()
  t.deepEqual(kept, secret)
  t.is(kept.buffer.byteLength, 32)
})

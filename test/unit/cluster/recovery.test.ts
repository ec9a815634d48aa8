import test from 'ava'
import { until } from '../../../scripts/harness/wait.ts'
import { silent } from '../../../server/base/logger.ts'
import { systemRandom } from '../../../server/base/random.ts'
import { COPY_CONTEXT } from '../../../server/cluster/recovery/copies.ts'
import { journalLine, parseJournal } from '../../../server/cluster/recovery/copy-journal.ts'
import { MetadataCheck } from '../../../server/cluster/recovery/metadata-check.ts'
import { newest, valuesOf } from '../../../server/cluster/recovery/newest-copy.ts'
import { NodeCopy } from '../../../server/cluster/recovery/node-copy.ts'
import { planRepairs } from '../../../server/cluster/recovery/torn-transactions.ts'
import {
  createInstallation,
  fenceKey,
  readInstallationRecord,
} from '../../../server/cluster/state/installation/installation.ts'
import { DataKey } from '../../../server/ports/encryption/data-key.ts'
import { FileKeyProvider } from '../../../server/ports/encryption/providers/file.ts'
import { TableKeys } from '../../../server/ports/encryption/table-keys.ts'
import { KeyWrapper } from '../../../server/ports/encryption/wrapping.ts'
import {
  COPY_MARKS,
  NODES,
  PARTITIONS,
  REMOVED_MARKS,
  TABLES,
  TRIGGER_NAMES,
  TRIGGERS,
  USERS,
} from '../../../server/ports/metadata/keys.ts'
import { LocalMetadata } from '../../../server/ports/metadata/local/local.ts'
import type { Metadata, MetadataChange } from '../../../server/ports/metadata/metadata.ts'
import { fencedStore, putFence } from '../../../server/services/backup/installations/stored-copy.ts'
import { AwkwardStore } from '../../helpers/awkward-objects.ts'
import { ManualClock } from '../../helpers/manual-clock.ts'

const ID = 'installation'
const USER = `${USERS}app`
const TABLE = `${TABLES}orders`
const MARK = `${COPY_MARKS}node`
const SECRET = '{"secret":"do not show"}'

const NO_KEY = { isEnabled: false, wrapper: new KeyWrapper([]) }
const master = new DataKey()
const stillClock = (now = () => 0) => ({ now, monotonic: now, after: () => () => {}, soon() {} })
const put = (key: string, version: number, value = '{}'): MetadataChange => ({ key, entry: { key, version, value } })

/** Starts a node's copy on `disk`. etcd lists `listed` at `revision`, and `tell` delivers later changes. */
async function startCopy(disk: { text: string }, listed: MetadataChange[], revision: number, hasKey = true) {
  const metadata = new LocalMetadata(':memory:', systemRandom)
  await createInstallation(metadata, ID)
  const deps = { clock: stillClock(), logger: silent }
  const providers = [new FileKeyProvider(async () => [{ name: 'default', key: master }])]
  const { wrapper } = new TableKeys({ ...deps, metadata }, { providers, bytesPerSecond: 1, checkMs: 1 })
  const file = {
    read: async () => disk.text,
    append: async (text: string) => void (disk.text += text),
    replace: async (text: string) => void (disk.text = text),
    setAside: async () => {},
  }
  const copy = new NodeCopy({ ...deps, node: 'node', file, encryption: { isEnabled: hasKey, wrapper } })
  let tell: (changes: MetadataChange[], revision: number) => void
  const watch = async (_: string, listener: typeof tell) => {
    tell = listener
    tell(listed, revision)
    return () => {}
  }
  const source = { watch, commit: metadata.commit.bind(metadata) } as unknown as Metadata
  await copy.load()
  const isCurrent = await copy.start(source, { id: ID })
  return { copy, metadata, wrapper, isCurrent, tell: tell! }
}

test('a secret is copied only in encrypted form, and leaves the copy when it is revoked', async t => {
  const disk = { text: '' }
  const { copy, wrapper, tell } = await startCopy(disk, [put(USER, 1, SECRET)], 1)
  await until(() => parseJournal(disk.text)?.records[USER]?.sealed !== undefined)
  t.false(disk.text.includes('do not show'))
  const { keys, records } = parseJournal(disk.text)!
  const [key] = await wrapper.unwrap(COPY_CONTEXT, keys!)
  t.is(String(key!.decrypt(Buffer.from(records[USER]!.sealed!, 'base64'), USER)), SECRET)
  tell([{ key: USER, entry: undefined }], 2)
  await copy.stop()
  t.deepEqual(parseJournal(disk.text)!.records, {})
})

test('the URLs of a trigger are copied only in encrypted form, also over a copy of an earlier version', async t => {
  const functionName = 'http://user:hidden@host/hidden'
  const value = JSON.stringify({ functionName, settings: { onFailure: 'cloudevents+https://host/?token=hidden' } })
  const [trigger, name] = [`${TRIGGERS}one`, `${TRIGGER_NAMES}orders/${functionName}`]
  const records = { [trigger]: { version: 1, value }, [name]: { version: 1, value: '{}' } }
  const disk = { text: journalLine({ id: ID, time: 0, revision: 1, records }, [trigger, name]) }
  t.deepEqual(parseJournal(disk.text)!.records, records)
  const { copy, wrapper } = await startCopy(disk, [put(trigger, 1, value), put(name, 1)], 1)
  await until(() => parseJournal(disk.text)?.records[trigger]?.sealed !== undefined)
  await copy.stop()
  t.false(disk.text.includes('hidden'))
  const saved = parseJournal(disk.text)!
  const [key] = await wrapper.unwrap(COPY_CONTEXT, saved.keys!)
  t.is(String(key!.decrypt(Buffer.from(saved.records[trigger]!.sealed!, 'base64'), trigger)), value)
})

test('without a key, a secret is not copied', async t => {
  const disk = { text: '' }
  await (await startCopy(disk, [put(USER, 1, SECRET)], 1, false)).copy.stop()
  t.deepEqual(parseJournal(disk.text)!.records, { [USER]: { version: 1 } })
})

test('a file that ends within a line holds the state before that line', async t => {
  const disk = { text: '' }
  const { copy, tell } = await startCopy(disk, [put(TABLE, 1)], 1, false)
  await until(() => disk.text !== '')
  tell([put(TABLE, 2)], 2)
  await copy.stop()
  t.is(parseJournal(disk.text)!.records[TABLE]!.version, 2)
  t.is(parseJournal(disk.text.slice(0, -5))!.records[TABLE]!.version, 1)
})

const STATES: [string, MetadataChange[], boolean][] = [
  ['a later deletion', [put(MARK, 6)], true],
  ['an older record', [put(TABLE, 4), put(MARK, 6)], false],
  ['a revoked key', [put(USER, 2), put(TABLE, 5), put(MARK, 6)], false],
  ['an older mark', [put(MARK, 3)], false],
  ['no mark', [put(TABLE, 5)], false],
  ['a mark that was removed', [put(TABLE, 5), put(REMOVED_MARKS, 9, '6')], true],
  ['only older marks that were removed', [put(TABLE, 5), put(REMOVED_MARKS, 9, '4')], false],
]

for (const [name, listed, isCurrent] of STATES)
  test(`etcd with a higher revision and ${name} is ${isCurrent ? 'followed' : 'suspended'}`, async t => {
    const disk = { text: '' }
    await (await startCopy(disk, [put(TABLE, 5), put(MARK, 6)], 6, false)).copy.stop()
    const before = disk.text
    const second = await startCopy(disk, listed, 1000, false)
    await second.copy.stop()
    t.is(second.isCurrent, isCurrent)
    t.is(disk.text === before, !isCurrent)
    t.is((await second.metadata.get(fenceKey({ id: ID }))) !== undefined, isCurrent)
    t.is((await readInstallationRecord(second.metadata))!.witness, isCurrent ? undefined : 'node')
  })

test('a starting node removes the marks of nodes that are down and hold nothing, and they can return', async t => {
  const metadata = new LocalMetadata(':memory:', systemRandom)
  const puts = ['gone', 'empty', 'down'].map(node => ({ key: COPY_MARKS + node, value: '{}' }))
  puts.push({ key: `${NODES}empty`, value: '{}' }, { key: `${PARTITIONS}p`, value: '{"id":"p","replicas":["down"]}' })
  await metadata.commit({ guards: [], puts })
  const start = async (node: string, text: string) => {
    const write = async (line: string) => void (text += line)
    const file = { read: async () => text, append: write, replace: write, setAside: async () => {} }
    const copy = new NodeCopy({ node, file, encryption: NO_KEY, clock: stillClock(), logger: silent })
    await copy.load()
    const watch = async (prefix: string, listener: (changes: MetadataChange[], revision: number) => void) => {
      const entries = await metadata.list(prefix)
      const changes = entries.map(entry => ({ key: entry.key, entry }))
      listener(changes, Math.max(...entries.map(({ version }) => version)))
      return () => {}
    }
    const source = { watch, get: metadata.get.bind(metadata), commit: metadata.commit.bind(metadata) }
    t.true(await copy.start(source as unknown as Metadata, { id: ID }))
    await copy.verify()
    await copy.stop()
    return text
  }
  const kept = await start('gone', '')
  await start('node', '')
  const marks = (await metadata.list(COPY_MARKS)).map(({ key }) => key)
  t.deepEqual(marks.sort(), [`${COPY_MARKS}down`, `${COPY_MARKS}empty`, REMOVED_MARKS])
  await start('gone', kept)
})

test('recovery prefers neither a copy that has followed a snapshot nor one of an earlier generation', t => {
  const source = (place: string, revision: number, version: number, generation?: number) => ({
    place,
    copy: { id: ID, generation, revision, time: 0, records: { [TABLE]: { version } } },
  })
  const sources = [source('misled', 1000, 3), source('current', 9, 8), source('behind', 6, 5)]
  t.is(newest(sources, undefined)!.place, 'current')
  t.is(newest([...sources, source('recovered', 2, 1, 77)], undefined)!.place, 'recovered')
})

test('an installation whose store was taken over can only read it', async t => {
  let now = 0
  const metadata = new LocalMetadata(':memory:', systemRandom)
  await createInstallation(metadata, ID)
  const store = new AwkwardStore()
  const fenced = fencedStore(store, { metadata, clock: stillClock(() => now) })
  await fenced.put('backups/one', Buffer.from('data'))
  await putFence(store, ID, { successor: 'another' })
  now += 10_000
  store.refuses = method => method === 'get'
  await t.throwsAsync(fenced.delete('backups/one'), { message: /is denied/ })
  store.refuses = () => false
  await t.throwsAsync(fenced.put('backups/two', Buffer.from('data')), { message: /has replaced this installation/ })
  await t.throwsAsync(fenced.delete('backups/one'), { message: /has replaced this installation/ })
  const names: string[] = []
  for await (const { name } of fenced.list('backups/')) names.push(name)
  t.deepEqual(names, ['backups/one'])
})

test('a starting server refuses requests until a storage node has rewritten its mark', async t => {
  const metadata = new LocalMetadata(':memory:', systemRandom)
  t.teardown(() => metadata.close())
  const write = (key: string, value = '{}') => metadata.commit({ guards: [], puts: [{ key, value }] })
  const start = async () => {
    const after = (_: number, task: () => void) => clearImmediate.bind(null, setImmediate(task))
    const check = new MetadataCheck({ metadata, clock: { ...stillClock(), after }, logger: silent })
    await check.start()
    return check
  }
  await write(MARK)
  t.true((await start()).hasPassed, 'without partitions, no node has to run')
  await write(`${PARTITIONS}p`)
  const check = await start()
  await write(REMOVED_MARKS, '1')
  t.throws(() => check.require(), { message: /No storage node has confirmed/ })
  await write(MARK)
  await check.passed
  t.notThrows(() => check.require())
})

test('the plan counts the partitions whose transactions cannot be examined', async t => {
  const partitions = new Map([['silent', { record: { id: 'silent', replicas: ['node'] }, schema: {} }]])
  const damage = { partitions, survivors: new Map([['node', {}]]), tables: [] }
  const { notes } = await planWith(damage, undefined, () => Promise.reject(new Error('down')))
  t.regex(notes.join(), /^1 of the partitions did not answer/)
})

test('an intact partition is examined at its leader, and the plan says if it has none', async t => {
  const partitions = new Map([['intact', { record: { id: 'intact', replicas: ['lagging', 'leading'] }, schema: {} }]])
  const survivors = new Map(['lagging', 'leading'].map(address => [address, { address }]))
  const asked: string[] = []
  const ask = async (address: string) => {
    asked.push(address)
    return { after: 0, groups: [], isLeading: address === 'leading' }
  }
  const damage = { partitions, survivors, tables: [] }
  t.deepEqual([(await planWith(damage, 'leading', ask)).notes, asked], [[], ['leading']])
  t.regex((await planWith(damage, undefined, ask)).notes.join(), /^1 of the intact partitions have no leader/)
})

test('a leased key that an old version has copied is not restored', async t => {
  const record = { value: '{}', version: 1 }
  const copy = { id: 'a', revision: 1, time: 0, records: { '~symptoms/1': record, 'drains/n': record } }
  const { values, withheld } = await valuesOf(copy, [], {} as never)
  t.deepEqual([[...values.keys()], withheld], [['drains/n'], 0])
})

/** Plans the repairs after one partition has lost entries. `leader` leads all others. */
async function planWith(damage: object, leader: string | undefined, ask: (address: string) => Promise<unknown>) {
  const clock = new ManualClock()
  const get = async (key: string) =>
    leader && key.startsWith('leaders/') ? { value: `{"node":"${leader}"}` } : undefined
  const deps = { metadata: { get }, client: { ask }, clock }
  const planning = planRepairs(damage as never, [{ record: { id: 'lost' } } as never], deps as never)
  await clock.advance(15_000)
  return planning
}

/** The encryption of the metadata's secrets, with several processes on one store and a manual clock. */

import { join } from 'node:path'
import test from 'ava'
import { freePorts } from '../../scripts/cluster/ports.ts'
import { untilSuccess } from '../../scripts/harness/wait.ts'
import { silent as logger } from '../../server/base/logger.ts'
import { systemRandom } from '../../server/base/random.ts'
import { SecretEncryption } from '../../server/cluster/controller/encryption/secret-encryption.ts'
import { withoutSecrets } from '../../server/cluster/recovery/copies.ts'
import { valuesOf } from '../../server/cluster/recovery/newest-copy.ts'
import type { RecoveryDeps } from '../../server/cluster/recovery/survey.ts'
import type { MetadataCopy } from '../../server/cluster/state/installation/recovery-calls.ts'
import { PROTOCOL } from '../../server/cluster/state/protocol.ts'
import { operatorReader, serverReader } from '../../server/cluster/state/secrets/readers.ts'
import { SecretMetadata } from '../../server/cluster/state/secrets/secret-metadata.ts'
import { ALLOW_ALL, userKey } from '../../server/gateway/access/records.ts'
import { DataKey } from '../../server/ports/encryption/data-key.ts'
import { KeyUnavailable, NoKeyConfigured, NotAuthentic } from '../../server/ports/encryption/errors.ts'
import { FileKeyProvider } from '../../server/ports/encryption/providers/file.ts'
import { isCiphertext, keyIdOfSecret } from '../../server/ports/encryption/secrets.ts'
import { TableKeys } from '../../server/ports/encryption/table-keys.ts'
import * as keys from '../../server/ports/metadata/keys.ts'
import { LocalMetadata } from '../../server/ports/metadata/local/local.ts'
import type { Metadata } from '../../server/ports/metadata/metadata.ts'
import { WatchedMap } from '../../server/ports/metadata/watched-map.ts'
import { clientOf } from '../helpers/clients.ts'
import { ManualClock } from '../helpers/manual-clock.ts'
import { startTestNode } from '../helpers/node.ts'
import { tempFolder } from '../helpers/temp.ts'
import { filesWith, MARKER } from './helpers.ts'
import { mockVault, SEALED } from './key-services.ts'

const [USER, OTHER, TRIGGER] = [`${keys.USERS}1/app`, `${keys.USERS}1/other`, `${keys.TRIGGERS}1/region/one`]
const VALUE = JSON.stringify({ owner: 'shop/app', secret: MARKER })
const ROUND_MS = 2000

const put = (metadata: Metadata, key: string, value = VALUE) => metadata.commit({ guards: [], puts: [{ key, value }] })

type ProcessOptions = { hasKey?: boolean; protocol?: number; rotateMs?: number }

class Installation {
  readonly store = new LocalMetadata(':memory:', systemRandom)
  readonly clock = new ManualClock()
  masters = [new DataKey()]
  isDown = false
  #controller: SecretEncryption | undefined

  /** `link.isDown` cuts only this process off from the provider. */
  process({ hasKey = true, rotateMs }: ProcessOptions = {}) {
    const link = { isDown: false }
    const provider = new FileKeyProvider(async () => {
      if (this.isDown || link.isDown) throw new Error('down')
      return this.masters.map(key => ({ name: 'default', key }))
    })
    const deps = { metadata: this.store, clock: this.clock, logger }
    const settings = { providers: hasKey ? [provider] : [], bytesPerSecond: 1, checkMs: 1, rotateMs }
    const encryption = new TableKeys(deps, settings)
    return { link, deps: { ...deps, encryption }, secrets: new SecretMetadata({ ...deps, encryption }) }
  }

  /** The first server is the controller. */
  async server(options: ProcessOptions = {}) {
    const { secrets, deps, link } = this.process(options)
    const lease = await this.store.lease()
    await secrets.load()
    await secrets.start(serverReader({ lease }))
    const value = JSON.stringify({ protocol: PROTOCOL })
    await this.store.commit({ guards: [], puts: [{ key: keys.RUNNERS + lease.id, value, lease }] })
    const users = new WatchedMap(keys.USERS, ({ value }) => value)
    await users.start(secrets)
    if (!this.#controller) {
      this.#controller = new SecretEncryption({ ...deps, secrets })
      await this.#controller.start()
    }
    return { secrets, users, link, leave: () => lease.revoke() }
  }

  /** Runs rounds of the controller, and returns the problems of the last one. */
  async after(rounds = 5): Promise<string> {
    await this.clock.advance(ROUND_MS)
    const problems = await this.#controller!.reconcile()
    await this.clock.advance(0)
    return rounds > 1 ? this.after(rounds - 1) : problems.map(({ reason, what }) => `${reason}: ${what}`).join('\n')
  }

  async stored(key: string): Promise<string> {
    return (await this.store.get(key))!.value
  }

  async readable(): Promise<string[]> {
    return (await this.store.list('')).flatMap(({ key, value }) => ((key + value).includes(MARKER) ? key : []))
  }
}

test('the first secrets of an installation are encrypted, whichever process writes them', async t => {
  const site = new Installation()
  const [one, two] = [site.process(), site.process()]
  site.isDown = true
  await t.throwsAsync(put(one.secrets, USER), { instanceOf: KeyUnavailable })
  t.deepEqual(await site.store.list(keys.USERS), [])
  site.isDown = false
  await Promise.all([put(one.secrets, USER), put(two.secrets, TRIGGER), put(two.secrets, `${keys.SECRETS}sessions`)])
  t.deepEqual(await site.readable(), [])
  t.is((await two.secrets.get(USER))!.value, VALUE)
  t.like(await site.process().secrets.list(keys.TRIGGERS), [{ value: VALUE }])
  t.false(await one.secrets.commit({ guards: [{ key: USER, version: 0 }], puts: [{ key: USER, value: '{}' }] }))
})

test('existing secrets are converted only when the operator has the key', async t => {
  const site = new Installation()
  for (const key of [USER, TRIGGER]) await put(site.store, key)
  await put(site.store, `${keys.NAMESPACES}shop`, '{}')
  const { secrets, users } = await site.server()
  t.regex(await site.after(), /^EncryptionInProgress: .*when the operator has it/)
  await put(secrets, OTHER)
  t.deepEqual(await site.readable(), [USER, OTHER, TRIGGER])

  await site.process().secrets.start(operatorReader)
  t.regex(await site.after(1), /^EncryptionInProgress: .*3 left/)
  t.is(await site.after(), '')
  t.deepEqual(await site.readable(), [])
  t.deepEqual([...users.values()], [VALUE, VALUE])
})

test('an installation that turns encryption on waits for its storage nodes and API servers', async t => {
  const site = new Installation()
  await put(site.store, `${keys.NODES}one`, JSON.stringify({ node: 'one', protocol: PROTOCOL }))
  const { secrets } = await site.server()
  const keyless = await site.server({ hasKey: false })
  await put(secrets, USER)
  t.regex(await site.after(), /^EncryptionWaiting: .*have no key: one/)
  await put(site.store, `${keys.NODES}one`, JSON.stringify({ node: 'one', protocol: PROTOCOL, encrypts: true }))
  t.regex(await site.after(), /^EncryptionInProgress: .*1 cannot load it/)
  t.is(keyless.users.get('1/app'), VALUE)
  await keyless.leave()
  t.is(await site.after(), '')
  t.deepEqual(await site.readable(), [])
})

test('a write that began before the conversion does not land in clear text', async t => {
  const site = new Installation()
  await put(site.store, USER)
  await site.server()
  const { deps } = site.process()
  const commit: Metadata['commit'] = change => site.after().then(() => site.store.commit(change))
  const slow = { get: site.store.get.bind(site.store), list: site.store.list.bind(site.store), commit } as Metadata
  t.true(await put(new SecretMetadata({ ...deps, metadata: slow }), OTHER))
  t.deepEqual(await site.readable(), [])
})

test('running servers follow added and revoked keys during an outage, even in the middle of a rotation', async t => {
  const site = new Installation()
  const [controller, other] = [await site.server(), await site.server()]
  await put(controller.secrets, USER)
  await site.after()
  other.link.isDown = true
  site.masters.unshift(new DataKey())
  t.regex(await site.after(), /^EncryptionInProgress: .*1 cannot load it/)
  site.isDown = true
  t.regex(await site.after(), /^EncryptionKeyFailed: .*down/)
  await put(other.secrets, OTHER)
  await put(controller.secrets, USER, '"changed"')
  await site.after(1)
  for (const { users } of [controller, other]) t.deepEqual([...users.values()], ['"changed"', VALUE])
  await controller.secrets.commit({ guards: [], deletes: [USER] })
  await site.after(1)
  t.deepEqual([...other.users.keys()], ['1/other'])
  await t.throwsAsync(site.server(), { instanceOf: KeyUnavailable })
  t.deepEqual(await site.readable(), [])
})

test('a rotation encrypts the secrets again, so that the old key can be retired', async t => {
  const site = new Installation()
  const { secrets } = await site.server({ rotateMs: 3600_000 })
  await put(secrets, USER)
  const ids = [keyIdOfSecret(await site.stored(USER))]
  site.masters.unshift(new DataKey())
  t.regex(await site.after(1), /^EncryptionInProgress/)
  t.is(await site.after(), '')
  ids.push(keyIdOfSecret(await site.stored(USER)))
  site.masters.pop()
  t.is((await site.process().secrets.get(USER))!.value, VALUE)
  const { record, version } = await secrets.readKeys()
  await secrets.writeKeys({ record, version }, { ...record!, rotatedAt: record!.rotatedAt - 3600_000 })
  t.is(await site.after(), '')
  ids.push(keyIdOfSecret(await site.stored(USER)))
  t.is(new Set(ids).size, 3)
})

test('a process without the key neither reads nor overwrites a secret, and sees it when the key arrives', async t => {
  const site = new Installation()
  site.isDown = true
  const late = await site.server()
  late.link.isDown = true
  site.isDown = false
  await put(site.process().secrets, USER)
  const before = await site.stored(USER)
  const keyless = site.process({ hasKey: false }).secrets
  for (const attempt of [() => keyless.load(), () => keyless.get(USER), () => put(keyless, USER, '{}')])
    await t.throwsAsync(attempt, { instanceOf: NoKeyConfigured })
  t.throws(() => JSON.parse(before), { instanceOf: SyntaxError })
  await site.after()
  t.is(late.users.size, 0)
  late.link.isDown = false
  await site.after()
  t.is(late.users.get('1/app'), VALUE)
  t.is(await site.stored(USER), before)
})

test('a moved or damaged ciphertext grants nothing, stays as it is, and holds up no other record', async t => {
  const site = new Installation()
  const { secrets, users } = await site.server()
  for (const key of [USER, OTHER]) await put(secrets, key)
  const moved = await site.stored(OTHER)
  await put(site.store, USER, moved)
  await t.throwsAsync(secrets.get(USER), { instanceOf: NotAuthentic })
  site.masters.unshift(new DataKey())
  t.regex(await site.after(), /cannot be read: access\/users\/1\/app$/)
  t.deepEqual([...users.keys()], ['1/other'])
  t.is(await site.stored(USER), moved)
  t.not(await site.stored(OTHER), moved)
})

test("a recovery restores encrypted secrets from a node's copy, also for a newer copy in the store", async t => {
  const site = new Installation()
  const { secrets, deps } = site.process()
  const trigger = JSON.stringify({ functionName: `https://host/${MARKER}`, settings: { signing: { secret: MARKER } } })
  await put(secrets, USER)
  await put(secrets, TRIGGER, trigger)
  const copyOf = async (metadata: Metadata, isEncrypted: boolean): Promise<MetadataCopy> => {
    const records = (await metadata.list('')).map(({ key, value, version }) => [
      key,
      { version, value: withoutSecrets(key, value, isEncrypted) },
    ])
    return { id: 'id', time: 0, revision: 1, records: Object.fromEntries(records) }
  }
  const [node, store] = [await copyOf(site.store, true), await copyOf(secrets, false)]
  const restore = async (source: MetadataCopy, others: MetadataCopy[]) => {
    const sources = [source, ...others].map(copy => ({ place: 'here', copy }))
    const { values } = await valuesOf(source, sources, deps as unknown as RecoveryDeps)
    const metadata = new LocalMetadata(':memory:', systemRandom)
    for (const [key, value] of values) await put(metadata, key, value)
    t.true(isCiphertext(values.get(TRIGGER)!))
    const view = new SecretMetadata({ ...deps, metadata })
    return Promise.all([USER, TRIGGER].map(async key => JSON.parse((await view.get(key))?.value ?? 'null')))
  }
  const whole = [{ ...JSON.parse(VALUE), isUnconfirmed: true }, JSON.parse(trigger)]
  t.deepEqual(await restore(node, []), whole)
  t.deepEqual(await restore(store, [node]), whole)
  t.like(await restore(store, []), [null, { enabled: false }])
  site.isDown = true
  await t.throwsAsync(restore(node, []), { message: /needs the servers' --encryption options/ })
})

test('a server authenticates while Vault is sealed, and one that starts waits for Vault', async t => {
  const [{ state, options }, folder, port] = [await mockVault(t), await tempFolder(t), await freePorts(1)]
  const settings = {
    ...{ port, dataDir: folder, auth: 'required' as const, encryptionCheckSeconds: 1 },
    ...{ encryptionVaultUrl: options.url, encryptionVaultKey: options.key, encryptionVaultRole: options.role },
    ...{ encryptionVaultTokenFile: options.tokenFile, encryptionVaultAuthPath: options.authPath },
  }
  const credentials = { accessKeyId: 'app', secretAccessKey: MARKER }
  const record = { account: '123456789012', name: 'app', keys: [credentials], policy: ALLOW_ALL }
  const file = new LocalMetadata(join(folder, 'metadata.db'), systemRandom)
  await put(file, userKey(record.account, record.name), JSON.stringify(record))
  await file.close()
  const db = clientOf(`http://127.0.0.1:${port}`, { credentials: { ...credentials } })
  const first = await startTestNode(settings)
  t.teardown(first.close)
  await untilSuccess(async () => (await filesWith(folder)).length === 0)
  state.answer = SEALED
  await t.notThrowsAsync(db.listTables({}))
  await first.close()

  const second = startTestNode(settings)
  t.teardown(async () => (await second).close())
  const answer = await untilSuccess(() => fetch(`http://127.0.0.1:${port}/readyz`))
  t.regex(`${answer.status} ${await answer.text()}`, /^503 .*waits for the key provider/)
  state.answer = undefined
  await second
  await untilSuccess(() => db.listTables({}))
})

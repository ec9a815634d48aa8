/** The keys of a simulated cluster, and the checks of encryption. */

import crypto from 'node:crypto'
import { readdirSync, readFileSync } from 'node:fs'
import { syncBuiltinESMExports } from 'node:module'
import type { Random } from '../../scripts/harness/random.ts'
import { holdersOf, parsePartition } from '../../server/cluster/state/records.ts'
import { partitionIds } from '../../server/cluster/state/tables/table-partitions.ts'
import type { TableRecord } from '../../server/data/model/table.ts'
import { ARCHIVE, HOLD_MS } from '../../server/engine/replica/reads/history.ts'
import { DataKey, HEADER_BYTES } from '../../server/ports/encryption/data-key.ts'
import { FileKeyProvider, type NamedKey } from '../../server/ports/encryption/providers/file.ts'
import type { KeyRecord } from '../../server/ports/encryption/records.ts'
import { TableKeys, type TableKeysDeps } from '../../server/ports/encryption/table-keys.ts'
import { PARTITIONS, TABLE_KEYS, TABLES } from '../../server/ports/metadata/keys.ts'
import type { CheckContext } from './checks/checks.ts'
import type { World } from './world.ts'

export type EncryptionSetup = {
  /** Whether tables are created in clear text, and the first key is the first of `newKeysAt`. */
  isLate: boolean
  /** The times after the clients' start at which the key file gets a new first line. */
  newKeysAt: number[]
}

/** Every item in clear text contains this. */
const ITEM_TEXT = '{"S":"'

export class SimKeys {
  readonly #keys: NamedKey[] = []
  readonly #provider = new FileKeyProvider(async () => this.#keys)

  constructor({ isLate }: EncryptionSetup) {
    if (!isLate) this.add()
  }

  get version(): string {
    return String(this.#keys[0]?.key.id)
  }

  add(): void {
    this.#keys.unshift({ name: 'default', key: new DataKey() })
  }

  /** The low rate makes background encryption overlap with requests and faults. */
  forProcess(deps: TableKeysDeps): TableKeys {
    return new TableKeys(deps, { providers: [this.#provider], bytesPerSecond: 100_000, checkMs: 200 })
  }
}

/** Draws keys and salts from the seed, until the returned function is called. */
export function seedKeys(choices: Random): () => void {
  const { randomBytes } = crypto
  const replace = (by: unknown) => {
    Object.assign(crypto, { randomBytes: by })
    syncBuiltinESMExports()
  }
  replace((size: number) => Buffer.from(Array.from({ length: size }, () => choices.below(256))))
  return () => replace(randomBytes)
}

/** Reports every encryption that repeats a key, salt and counter (INV-E1), until the returned function is called. */
export function watchNonces(defects: string[]): () => void {
  const { encrypt } = DataKey.prototype
  const seen = new Set<string>()
  DataKey.prototype.encrypt = function (...parameters) {
    const ciphertext = encrypt.apply(this, parameters)
    const header = ciphertext.toString('hex', 0, HEADER_BYTES)
    if (seen.has(header)) defects.push(`a nonce was used twice: ${header}`)
    seen.add(header)
    return ciphertext
  }
  return () => {
    DataKey.prototype.encrypt = encrypt
  }
}

/** Waits until all tables use the newest key. Then none of their files and logs may contain an item in clear text. */
export function checkEncryption(world: World, { wait }: CheckContext): void {
  const tables = () => world.metadata.list(TABLES).map(({ value }) => JSON.parse(value) as TableRecord)
  const isEncrypted = ({ id }: TableRecord) =>
    world.metadata.list(TABLE_KEYS + id).some(({ value }) => {
      const { isComplete, keys } = JSON.parse(value) as KeyRecord
      return isComplete && keys.master.version === world.keys!.version
    })
  // Entries with an earlier key stay while the backup of a killed server holds them.
  const holds = () =>
    [...world.nodes.values()]
      .flatMap(({ host }) => host.replicas())
      .flatMap(({ leader }) => leader?.history.holds() ?? [])
  wait('no abandoned backup holds a log', () => holds().every(([holder]) => holder === ARCHIVE), HOLD_MS)
  let checkpointAt = 0
  wait('all tables are encrypted with the newest key', () => {
    if (world.time.now >= checkpointAt) {
      world.checkpoint('all')
      checkpointAt = world.time.now + 1000
    }
    return tables().every(isEncrypted)
  })
  if (!world.options.encryption!.isLate && tables().some(({ keySecretId }) => keySecretId === undefined))
    throw new Error('a table does not hide its partition keys')
  const formerReplicas: [node: string, partition: string][] = []
  for (const partition of tables().flatMap(partitionIds)) {
    if (world.logs.logs.get(partition)?.entries.some(entry => Buffer.from(entry).includes(ITEM_TEXT)))
      throw new Error(`the log of ${partition} contains an item in clear text`)
    const [record] = world.metadata.list(PARTITIONS + partition)
    const holders = holdersOf(parsePartition(record!.value))
    for (const node of world.nodes.keys()) {
      const readable = readableFileOf(world, node, partition)
      if (readable && holders.includes(node)) throw new Error(`${readable} on ${node} contains an item in clear text`)
      if (readable) formerReplicas.push([node, partition])
    }
  }
  // A replica that has left does not count for the completion. Its store is deleted, or encrypted if it joins again.
  if (formerReplicas.length === 0) return
  wait('former replicas have no items in clear text', () =>
    formerReplicas.every(([node, partition]) => !readableFileOf(world, node, partition)),
  )
}

function readableFileOf(world: World, node: string, partition: string): string | undefined {
  if (!world.nodes.get(node)?.host.replica(partition)) return undefined
  const { folder } = world.disk(node)
  return readdirSync(folder, { recursive: true, encoding: 'utf8' })
    .filter(file => file.startsWith(partition) && file.includes('/'))
    .find(file => readFileSync(`${folder}/${file}`).includes(ITEM_TEXT))
}

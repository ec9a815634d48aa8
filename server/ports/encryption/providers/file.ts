/**
 * Key-encryption keys in a file, such as a mounted Secret. Each line holds 32 bytes in base64, optionally after a name.
 * The first line of a name wraps new keys. Every call reads the file again, so changes need no restart. Concurrent
 * calls share a read.
 */
import { SingleFlight } from '../../../base/async/single-flight.ts'
import { InvalidFile, readLines } from '../../../base/files/text-file.ts'
import { DataKey, keyIdOf } from '../data-key.ts'
import { KeyRefused } from '../errors.ts'
import { type KeyProvider, keyNameOf, type MasterKey } from '../provider.ts'

export type NamedKey = { name: string; key: DataKey }

const DEFAULT_NAME = 'default'
const LINE = /^(?:(\w[\w.-]*)\s+)?([A-Za-z0-9+/]{43}=?)$/

export class FileKeyProvider implements KeyProvider {
  readonly kind = 'file'
  readonly #reads: SingleFlight<NamedKey[]>

  constructor(read: () => Promise<NamedKey[]>) {
    this.#reads = new SingleFlight(read)
  }

  async describe(keyId = DEFAULT_NAME): Promise<MasterKey> {
    const name = keyNameOf(keyId)
    return { provider: this.kind, name, version: String((await this.#first(name)).id) }
  }

  async wrap(name: string, secret: Buffer, tableId: string): Promise<string> {
    return (await this.#first(name)).encrypt(secret, tableId).toString('base64')
  }

  async unwrap(name: string, wrapped: string, tableId: string): Promise<Buffer> {
    const ciphertext = Buffer.from(wrapped, 'base64')
    const found = (await this.#reads.run()).find(({ key }) => key.id === keyIdOf(ciphertext))
    if (!found)
      throw new KeyRefused(`wrong key: the key file lacks the key '${name}' that this data was encrypted with`)
    return found.key.decrypt(ciphertext, tableId)
  }

  async stamp(): Promise<string> {
    return (await this.#reads.run()).map(({ name, key }) => `${name} ${key.id}`).join()
  }

  async #first(name: string): Promise<DataKey> {
    const found = (await this.#reads.run()).find(key => key.name === name)
    if (!found) throw new KeyRefused(`Key '${name}' does not exist in the key file`)
    return found.key
  }
}

/** Errors: KeyRefused if the file is missing, empty or malformed. No message quotes its contents. */
export async function readKeyFile(path: string): Promise<NamedKey[]> {
  const lines = await readLines(path).catch((error: NodeJS.ErrnoException) => {
    if (error instanceof InvalidFile) throw new KeyRefused(error.message)
    throw error.code === 'ENOENT' ? new KeyRefused(`the key file ${path} does not exist`) : error
  })
  const keys = lines.map(({ number, text }) => {
    const [, name = DEFAULT_NAME, secret] = LINE.exec(text) ?? []
    if (secret) return { name, key: new DataKey(Buffer.from(secret, 'base64')) }
    throw new KeyRefused(`line ${number} of ${path} must be 32 bytes in base64, as from "openssl rand -base64 32"`)
  })
  if (keys.length === 0) throw new KeyRefused(`the key file ${path} contains no key`)
  return keys
}

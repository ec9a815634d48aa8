/** Parses the file of `--peers`. Errors name the entry and the field, and never quote a secret. */
import { X509Certificate } from 'node:crypto'
import { dirname, resolve } from 'node:path'
import { readTextSync } from '../../../base/files/text-file.ts'
import { parseYaml } from '../../../base/files/yaml.ts'
import { fieldsOf, plain, texts } from '../../../gateway/access/file/credentials.ts'
import type { Credentials } from '../../../gateway/signing/sign.ts'

/** `ca` is PEM text. */
export type PeerEntry = { region: string; endpoint: string; key?: Credentials; ca?: string }

const MAX_PEERS = 64
const MIN_SECRET_LENGTH = 16
const FIELDS = { region: texts, endpoint: texts, accessKeyId: texts, secretAccessKey: texts, ca: texts }
const LOOPBACK = /^(localhost|127(\.\d+){3}|\[::1\])$/

/** Leaves out the entry of `ownRegion`, so that laptops can share one file. One invalid entry makes the file invalid. */
export function parsePeers(text: string, path: string, ownRegion: string): PeerEntry[] {
  const parsed = parseYaml(text)
  if (parsed === null) throw new Error('the file is empty. List the regions under peers, or write "peers: []"')
  const { peers } = fieldsOf(parsed, { peers: plain })
  if (!Array.isArray(peers)) throw new Error('peers must be a list. Begin each entry with a dash')
  if (peers.length > MAX_PEERS) throw new Error(`there are more than ${MAX_PEERS} peers`)
  const entries = peers.map((entry, i) => {
    try {
      return entryOf(fieldsOf(entry, FIELDS), path)
    } catch (error) {
      throw new Error(`peers[${i}]: ${(error as Error).message}`)
    }
  })
  if (new Set(entries.map(({ region }) => region)).size < entries.length) throw new Error('a region is listed twice')
  const others = entries.filter(({ region }) => region !== ownRegion)
  const keys = others.flatMap(({ key }) => key?.accessKeyId ?? [])
  if (new Set(keys).size < keys.length)
    throw new Error('two peers have the same accessKeyId, so each could act as the other. Use one key per pair')
  return others
}

function entryOf(fields: Record<string, unknown>, path: string): PeerEntry {
  const [region, endpoint, accessKeyId, secretAccessKey, ca] = Object.keys(FIELDS).map(name => {
    const value = fields[name] ?? undefined
    if (value !== undefined && typeof value !== 'string') throw new Error(`${name} must be a text`)
    return value?.trim() || undefined
  })
  if (!/^[\w-]{1,64}$/.test(region ?? '')) throw new Error("region must be the peer's --region, such as eu-west-1")
  const url = URL.parse(endpoint ?? '')
  if (!url || !/^https?:$/.test(url.protocol) || url.href !== `${url.origin}/`)
    throw new Error('endpoint must be a URL without a path, such as https://tavola.example.com:8443')
  const key = keyOf(accessKeyId, secretAccessKey)
  if (url.protocol === 'http:' && ca) throw new Error('ca needs an endpoint that begins with https://')
  if (key && isExposed(url))
    throw new Error('endpoint must begin with https://, because items would otherwise travel in clear text')
  return { region: region!, endpoint: url.origin, key, ca: ca && authorityOf(ca, path) }
}

/** Whether calls to this endpoint leave the machine in clear text. */
export function isExposed({ protocol, hostname }: URL): boolean {
  return protocol === 'http:' && !LOOPBACK.test(hostname)
}

function keyOf(accessKeyId: string | undefined, secretAccessKey: string | undefined): Credentials | undefined {
  if (accessKeyId === undefined && secretAccessKey === undefined) return undefined
  if (!accessKeyId || !secretAccessKey) throw new Error('accessKeyId and secretAccessKey must be given together')
  if (!/^[\w.@-]{1,128}$/.test(accessKeyId)) throw new Error('accessKeyId may contain only letters, digits and _ . @ -')
  if (secretAccessKey.length < MIN_SECRET_LENGTH || !/^[!-~]+$/.test(secretAccessKey))
    throw new Error(`secretAccessKey must have at least ${MIN_SECRET_LENGTH} ASCII characters, and no spaces`)
  return { accessKeyId, secretAccessKey }
}

/** `given` is the certificate itself, or a path that is relative to the peers file. */
function authorityOf(given: string, path: string): string {
  const isText = given.includes('-----BEGIN ')
  let pem = given
  try {
    if (!isText) pem = readTextSync(resolve(dirname(path), given))
  } catch (error) {
    throw new Error(
      `the file of ca cannot be read: ${(error as NodeJS.ErrnoException).code ?? (error as Error).message}`,
    )
  }
  try {
    new X509Certificate(pem)
    return pem
  } catch {
    throw new Error(`ca is not a certificate in PEM format${isText ? '. Write "ca: |" and indent its lines' : ''}`)
  }
}

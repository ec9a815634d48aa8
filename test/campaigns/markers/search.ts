/** Searches all files of a folder for markers, also inside whatever is compressed without being encrypted. */
import { readFile } from 'node:fs/promises'
import { relative } from 'node:path'
import { constants, inflateRawSync, zstdDecompressSync } from 'node:zlib'
import { filesIn } from '../../encryption/helpers.ts'
import type { Marker } from './markers.ts'

export type Finding = { kind: string; place: string; path: string }

/** The first pattern that matches a file's path names its place. */
const PLACES = {
  'temporary files': /^tmp\//,
  logs: /^([^/]+\/)?[^/]+\.log$/,
  etcd: /^etcd\//,
  NATS: /^nats\//,
  'backup store': /^[^/]+\/backups\//,
  buckets: /^buckets\//,
  'metadata.db': /metadata\.db/,
  stores: /\/rows\//,
  'other files': /./,
}

const ZEROS = Buffer.alloc(64 * 1024)
/** These are the beginnings of zstd and gzip, and in base64 those of zstd, gzip and zlib. */
// biome-ignore lint/suspicious/noControlCharactersInRegex: It searches binary files.
const COMPRESSED = /\x28\xb5\x2f\xfd|\x1f\x8b\x08|(?:KLUv|H4sI|eJ|eA|eN)[\w+/-]{20,}/g

export function placeOf(path: string): string {
  return Object.entries(PLACES).find(([, pattern]) => pattern.test(path))![0]
}

/** The processes may be running. `paths` are those of the files that were searched. */
export async function search(folder: string, markers: Marker[]): Promise<{ paths: string[]; findings: Finding[] }> {
  const kindsIn = matcherOf(markers)
  const [paths, findings]: [string[], Finding[]] = [[], []]
  for (const file of await listed(folder)) {
    const bytes = await readFile(file).catch(unlessMissing)
    if (!bytes) continue
    const path = relative(folder, file)
    paths.push(path)
    const kinds = new Set([...contentsOf(withoutPadding(bytes))].flatMap(kindsIn))
    for (const kind of kinds) findings.push({ kind, place: placeOf(path), path })
  }
  return { paths, findings }
}

/** Returns a line for each kind and place. */
export function summaryOf(findings: Finding[]): string[] {
  const groups = Map.groupBy(findings, ({ kind, place }) => `${kind} in ${place}`)
  return Array.from(groups, ([name, group]) => {
    const paths = [...new Set(group.map(({ path }) => path))]
    return `${name}: ${paths[0]}${paths.length > 1 ? ` and ${paths.length - 1} more` : ''}`
  }).sort()
}

async function listed(folder: string): Promise<string[]> {
  return (await filesIn(folder).catch(unlessMissing)) ?? listed(folder)
}

function unlessMissing(error: NodeJS.ErrnoException): undefined {
  if (error.code !== 'ENOENT') throw error
}

/** Logs are allocated in advance, so most of their bytes are zeros at the end. */
function withoutPadding(bytes: Buffer): Buffer {
  let end = bytes.length
  while (end >= ZEROS.length && ZEROS.equals(bytes.subarray(end - ZEROS.length, end))) end -= ZEROS.length
  return bytes.subarray(0, end + ZEROS.length)
}

/** Yields the bytes, and the content of each compressed block in them. */
function* contentsOf(bytes: Buffer): Generator<Buffer> {
  yield bytes
  for (const { 0: match, index } of bytes.toString('latin1').matchAll(COMPRESSED)) {
    const content = decompressed(match.length > 4 ? Buffer.from(match, 'base64') : bytes.subarray(index))
    if (content) yield* contentsOf(content)
  }
}

/** A block may be cut off. Ciphertext contains such beginnings by chance, and yields nothing. */
function decompressed(block: Buffer): Buffer | undefined {
  try {
    if (block[0] === 0x28) return zstdDecompressSync(block, { finishFlush: constants.ZSTD_e_flush })
    // Without its header, a block may be followed by other bytes. Node writes no optional fields into that of gzip.
    return inflateRawSync(block.subarray(block[0] === 0x1f ? 10 : 2), { finishFlush: constants.Z_SYNC_FLUSH })
  } catch {
    return undefined
  }
}

/** There are about a thousand forms, so one pass looks them all up by their first three bytes. */
function matcherOf(markers: Marker[]): (bytes: Buffer) => string[] {
  const all = markers.flatMap(({ kind, forms }) => forms.map(form => ({ kind, form })))
  const byStart = Map.groupBy(all, ({ form }) => form.readUIntBE(0, 3))
  const isStart = new Uint8Array(2 ** 24)
  for (const start of byStart.keys()) isStart[start] = 1
  return bytes => {
    const kinds = new Set<string>()
    for (let end = 0, start = 0; end < bytes.length; end++) {
      start = ((start << 8) | bytes[end]!) & 0xff_ffff
      if (!isStart[start] || end < 2) continue
      for (const { kind, form } of byStart.get(start)!)
        if (!kinds.has(kind) && form.equals(bytes.subarray(end - 2, end - 2 + form.length))) kinds.add(kind)
    }
    return [...kinds]
  }
}

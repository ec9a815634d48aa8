/**
 * A node's simulated disk, with its files in /dev/shm. The end of the process keeps all commits. A power cut keeps the
 * synced ones and a random prefix of the rest, possibly with a flipped bit. A full disk refuses commits, syncs and new
 * files.
 */

import { existsSync, mkdirSync, readdirSync, readFileSync, renameSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import type { Random } from '../../../scripts/harness/random.ts'
import type { FileSystem } from '../../../server/base/files/filesystem.ts'
import { commitsIn } from './commit-file.ts'
import { type Device, diskFull } from './engine.ts'

export type DiskFate = 'end of the process' | 'power cut' | 'power cut, a bit turned'

export class NodeDisk implements Device {
  readonly folder: string
  readonly choices: Random
  readonly isSlow: boolean
  readonly synced = new Map<string, number>()
  isFull = false
  delayMs = 0
  working = 0

  constructor(folder: string, choices: Random, isSlow = false) {
    this.folder = folder
    this.choices = choices
    this.isSlow = isSlow
    mkdirSync(folder, { recursive: true })
  }

  /** Returns the partitions that have a folder under their own name. */
  partitions(): string[] {
    return readdirSync(this.folder).filter(name => !name.includes('.'))
  }

  /** Simulates a crash or a power cut. */
  crash(fate: DiskFate): void {
    this.working = 0
    if (fate === 'end of the process') return
    for (const [file, commits] of this.synced) writeFileSync(file, this.#torn(readFileSync(file), commits, fate))
    this.synced.clear()
  }

  #torn(file: Buffer, synced: number, fate: DiskFate): Buffer {
    const safe = [...commitsIn(file)].findLast(({ number }) => number <= synced)?.end ?? 0
    const rest = file.subarray(0, this.choices.between(safe, file.length))
    if (fate === 'power cut, a bit turned' && rest.length > safe) {
      const place = this.choices.between(safe, rest.length - 1)
      rest[place] = rest[place]! ^ (1 << this.choices.below(8))
    }
    return rest
  }

  /** Replaces the disk with an empty one. */
  lose(): void {
    this.#remove(this.folder)
    mkdirSync(this.folder, { recursive: true })
  }

  readonly files: FileSystem = {
    exists: async path => existsSync(path),
    size: async path => sizeOf(path),
    list: async folder => readdirSync(folder).sort(),
    filesIn: async folder => readdirSync(folder).sort(),
    makeFolder: async folder => void mkdirSync(folder, { recursive: true }),
    syncFolder: async () => {},
    remove: async path => this.#remove(path),
    rename: async (from, to) => {
      renameSync(from, to)
      for (const [file, commits] of this.#takeSynced(from)) this.synced.set(to + file.slice(from.length), commits)
    },
    read,
    write: async (path, chunks) => {
      const all = await Array.fromAsync(chunks)
      if (this.isFull) throw diskFull()
      writeFileSync(path, Buffer.concat(all))
    },
    space: async () => ({ size: 2 ** 40, free: 2 ** 40 }),
  }

  #remove(path: string): void {
    rmSync(path, { recursive: true, force: true })
    this.#takeSynced(path)
  }

  /** Removes and returns the entries of `synced` that lie in a folder. */
  #takeSynced(folder: string): [file: string, commits: number][] {
    const entries = [...this.synced].filter(([file]) => file.startsWith(`${folder}/`))
    for (const [file] of entries) this.synced.delete(file)
    return entries
  }
}

function sizeOf(path: string): number | undefined {
  const stats = statSync(path, { throwIfNoEntry: false })
  if (!stats?.isDirectory()) return stats?.size
  return readdirSync(path).reduce((sum, name) => sum + sizeOf(join(path, name))!, 0)
}

async function* read(path: string, chunkBytes: number): AsyncIterable<Uint8Array> {
  const bytes = readFileSync(path)
  for (let from = 0; from < bytes.length; from += chunkBytes) yield bytes.subarray(from, from + chunkBytes)
}

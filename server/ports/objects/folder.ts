/**
 * Stores each object as a file. Files are written and synced in a separate folder and then renamed, so other tools
 * never see partial files.
 */

import { isUtf8 } from 'node:buffer'
import { createReadStream, type Stats } from 'node:fs'
import { lstat, readdir, rename, rm, stat, writeFile } from 'node:fs/promises'
import { basename, dirname, join, sep } from 'node:path'
import { makePrivateFolder, reserveOf, syncFolder, systemFiles } from '../../base/files/filesystem.ts'
import type { Random } from '../../base/random.ts'
import {
  BucketDenied,
  type Buckets,
  isPlainName,
  NameRefused,
  type ObjectEntry,
  ObjectMissing,
  type ObjectStore,
} from './objects.ts'

/** This folder below the root holds files that are being written or were abandoned. */
const UNFINISHED = '.unfinished'
/** An unfinished file of this age was abandoned. */
const UNFINISHED_MS = 24 * 60 * 60_000

const LINK = 'It is a symbolic link, and links in a bucket are not followed'
const SPECIAL_FILE = 'It is neither a regular file nor a folder'

export class FolderObjectStore implements ObjectStore {
  readonly #root: string
  readonly #random: Random
  #isCleaned = false

  constructor(root: string, random: Random) {
    this.#root = root
    this.#random = random
  }

  async put(name: string, bytes: Uint8Array): Promise<void> {
    await this.#put(this.#path(name), bytes).catch(error => {
      throw toPortError(error)
    })
  }

  async #put(path: string, bytes: Uint8Array): Promise<void> {
    const folder = dirname(path)
    await makeFolder(folder)
    await makePrivateFolder(join(this.#root, UNFINISHED))
    // A single process keeps its tables on the same disk, and needs the rest of the reserve to delete anything.
    const { size, free } = await systemFiles.space(folder)
    if (size > 0 && free - bytes.length < reserveOf(size) / 2) throw new Error(`the disk of ${this.#root} is full`)
    const unfinished = join(this.#root, UNFINISHED, this.#random.uuid())
    try {
      await writeFile(unfinished, bytes, { flag: 'wx', flush: true })
      await this.#clean(unfinished)
      await rename(unfinished, path)
    } catch (error) {
      await rm(unfinished, { force: true })
      throw error
    }
    await syncFolder(folder)
  }

  async *get(name: string): AsyncGenerator<Uint8Array> {
    try {
      yield* createReadStream(this.#path(name), { highWaterMark: 256 * 1024 })
    } catch (error) {
      throw isMissing(error) ? new ObjectMissing(`there is no object ${name}`) : toPortError(error)
    }
  }

  async *list(prefix: string, withRefused = false): AsyncGenerator<ObjectEntry> {
    const folder = prefix.slice(0, prefix.lastIndexOf('/') + 1)
    if (folder !== '' && !isFileName(folder.slice(0, -1))) return
    const link = withRefused ? await this.#linkAlong(folder) : undefined
    if (link === undefined) yield* this.#filesIn(folder, prefix, withRefused)
    else yield { name: link, size: 0, refusal: LINK }
  }

  async delete(name: string): Promise<void> {
    await rm(this.#path(name), { force: true })
  }

  /** Removes abandoned files. The new file `recent` supplies the file server's current time. */
  async #clean(recent: string): Promise<void> {
    if (this.#isCleaned) return
    this.#isCleaned = true
    const { mtimeMs: now } = await stat(recent)
    for (const name of await readdir(dirname(recent))) {
      const path = join(dirname(recent), name)
      const found = await statIfPresent(path)
      if (found && found.mtimeMs < now - UNFINISHED_MS) await rm(path, { force: true })
    }
  }

  #path(name: string): string {
    if (!isFileName(name)) throw new NameRefused(`${JSON.stringify(name)} cannot be the name of a file`)
    return join(this.#root, name)
  }

  /** Returns the name of the first symbolic link on the way from the root to `folder`, which ends in a slash. */
  async #linkAlong(folder: string): Promise<string | undefined> {
    for (let end = folder.indexOf('/'); end >= 0; end = folder.indexOf('/', end + 1)) {
      const name = folder.slice(0, end)
      const found = await statIfPresent(join(this.#root, name), lstat)
      if (!found) return undefined
      if (found.isSymbolicLink()) return name
    }
    return undefined
  }

  /** `folder` is empty or ends in a slash. Names are not taken from paths, whose separator depends on the system. */
  async *#filesIn(folder: string, prefix: string, withRefused: boolean): AsyncGenerator<ObjectEntry> {
    const files = await readdir(join(this.#root, folder), { withFileTypes: true, encoding: 'buffer' }).catch(error => {
      if (isMissing(error)) return []
      throw toPortError(error)
    })
    for (const file of files) {
      const name = `${folder}${file.name}`
      if (!name.startsWith(prefix) || name === UNFINISHED) continue
      if (!isUtf8(file.name)) throw new NameRefused(`the name of ${name} is not valid UTF-8`)
      if (file.isDirectory()) yield* this.#filesIn(`${name}/`, prefix, withRefused)
      else if (withRefused && !file.isFile())
        yield { name, size: 0, refusal: file.isSymbolicLink() ? LINK : SPECIAL_FILE }
      // The file may have been deleted since the listing.
      const found = file.isFile() && (await statIfPresent(join(this.#root, name)))
      if (found) yield { name, size: found.size, etag: `${found.size}-${found.mtimeMs}` }
    }
  }
}

/** Each folder below `root` is a bucket. Users create the folders. */
export class FolderBuckets implements Buckets {
  readonly #root: string
  readonly #random: Random

  constructor(root: string, random: Random) {
    this.#root = root
    this.#random = random
  }

  async open(bucket: string): Promise<ObjectStore | undefined> {
    if (!isPlainName(bucket) || basename(bucket) !== bucket) return undefined
    const path = join(this.#root, bucket)
    const found = await statIfPresent(path)
    return found?.isDirectory() ? new FolderObjectStore(path, this.#random) : undefined
  }
}

/** On Windows, a backslash would separate folders too. */
function isFileName(name: string): boolean {
  return isPlainName(name) && name.split('/')[0] !== UNFINISHED && (sep === '/' || !name.includes(sep))
}

/** A new folder is durable only after its parent is synced. */
async function makeFolder(folder: string): Promise<void> {
  const first = await makePrivateFolder(folder)
  if (first === undefined) return
  for (let made = folder; made.length >= first.length; made = dirname(made)) await syncFolder(dirname(made))
}

/** Any other failure is thrown, because a file that is left out of a listing would be skipped by an import. */
function statIfPresent(path: string, examine: (path: string) => Promise<Stats> = stat): Promise<Stats | undefined> {
  return examine(path).catch(error => (isMissing(error) ? undefined : Promise.reject(toPortError(error))))
}

function isMissing(error: unknown): boolean {
  const { code } = error as NodeJS.ErrnoException
  return code === 'ENOENT' || code === 'ENOTDIR' || code === 'EISDIR' || code === 'ENAMETOOLONG'
}

function toPortError(error: unknown): unknown {
  const { code, message } = error as NodeJS.ErrnoException
  if (code === 'ENAMETOOLONG') return new NameRefused(message)
  return ['EACCES', 'EPERM', 'EROFS'].includes(code ?? '') ? new BucketDenied(message) : error
}

/**
 * Keeps imports and exports away from backups. The backup store may lie in a bucket that one account uses, and it holds
 * the data of all accounts.
 */
import { resolve, sep } from 'node:path'
import { fileURLToPath } from 'node:url'
import { BucketDenied, type Buckets, type ObjectStore } from '../../ports/objects/objects.ts'
import type { ObjectOptions } from './objects.ts'

/** Matches the objects of a table or installation ID, so that users' own folders named `backups` stay usable. */
const BACKUP_OBJECT = /^(backups|archives|installations)\/[0-9a-f-]{36}\/|^installations\/marks\//
/** The schemes of all cloud services are treated alike, because Google's buckets can also be reached through S3. */
const SERVICE = /^(s3|azure|gs):/

export function withoutBackups(buckets: Buckets, options: ObjectOptions): Buckets {
  const store = locationOf(options.backupStore?.replace(SERVICE, 's3:'), options.dataDir, 'backups')
  const root = SERVICE.test(options.buckets ?? '') ? 's3://' : locationOf(options.buckets, options.dataDir, 'buckets')
  if (store === undefined || root === undefined) return buckets
  return {
    async open(bucket, owner) {
      const objects = await buckets.open(bucket, owner)
      const isBackup = (name: string) => {
        const location = `${root}${bucket}/${name}`.toLowerCase()
        return location.startsWith(store) && BACKUP_OBJECT.test(location.slice(store.length))
      }
      return objects && hiding(objects, isBackup)
    },
  }
}

/** Returns a path or URL with a final slash. It is in lower case, because some file systems ignore case. */
function locationOf(url: string | undefined, dataDir: string | undefined, folder: string): string | undefined {
  const location = url?.startsWith('file:')
    ? resolve(fileURLToPath(url))
    : (url ?? (dataDir && resolve(dataDir, folder)))
  return location?.replaceAll(sep, '/').replace(/\/?$/, '/').toLowerCase()
}

function hiding(objects: ObjectStore, isHidden: (name: string) => boolean): ObjectStore {
  const checked = (name: string) => {
    if (isHidden(name)) throw new BucketDenied(`${name} is reserved for backups. Use another prefix.`)
    return name
  }
  return {
    supportsKms: objects.supportsKms,
    put: async (name, ...rest) => objects.put(checked(name), ...rest),
    get: name => objects.get(checked(name)),
    delete: async name => objects.delete(checked(name)),
    async *list(prefix, withRefused) {
      for await (const entry of objects.list(prefix, withRefused)) if (!isHidden(entry.name)) yield entry
    },
  }
}

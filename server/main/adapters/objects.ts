/** Chooses the adapters for the backup store and for the buckets of exports and imports. */

import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { recent } from '../../base/async/recent.ts'
import { systemClock } from '../../base/clock.ts'
import { systemRandom } from '../../base/random.ts'
import { EncryptedObjects } from '../../ports/encryption/objects.ts'
import type { TableKeys } from '../../ports/encryption/table-keys.ts'
import { CloudBuckets, CloudObjectStore } from '../../ports/objects/cloud/store.ts'
import { FolderBuckets, FolderObjectStore } from '../../ports/objects/folder.ts'
import { MemoryBuckets, MemoryObjectStore } from '../../ports/objects/memory.ts'
import { type Buckets, NO_STORE, type ObjectStore, type StoreGuard } from '../../ports/objects/objects.ts'
import { keysIn, readCa } from '../../ports/objects/s3/access-files.ts'
import { S3Buckets, S3Connection, S3ObjectStore } from '../../ports/objects/s3/s3.ts'
import { type CloudOptions, type Clouds, openClouds } from './clouds.ts'

export type ObjectOptions = CloudOptions & {
  /** Undefined keeps everything in memory. */
  dataDir: string | undefined
  /** True for a clustered server whose data folder nobody chose. It may be temporary, and is not shared. */
  isDataDirImplicit?: boolean
  region: string
  /** The store is a `file:`, `s3:`, `azure:` or `gs:` URL. It defaults to a folder in `dataDir`. */
  backupStore?: string
  /** The buckets are in `file:///folder`, `s3:`, `azure:` or `gs:`. They default to folders in `dataDir`. */
  buckets?: string
  /** The endpoint defaults to AWS. */
  s3Endpoint?: string
  /** The S3 region defaults to `region`. */
  s3Region?: string
  /** The file of a private CA. */
  s3Ca?: string
  /** The folder with the files of the keys. */
  s3Keys?: string
  /** Lets tests put another behaviour in front of the backup store and each bucket. Request processes do not get it. */
  aroundObjects?: (store: ObjectStore) => ObjectStore
}

export type OpenedObjects = {
  objects: ObjectStore
  /** The store named by `backupStore`, with few retries so that a probe reports the cause quickly. */
  probedStore: ObjectStore | undefined
  /** The store below the encryption, unless there is none or it is in memory. */
  guardedStore: StoreGuard | undefined
  /** Opens the store of another installation. */
  storeAt(url: string): ObjectStore
  buckets: Buckets
  connection: { close(): Promise<void> }
}

const PROBE_ATTEMPTS = 2
/** The files of the keys are read at most this often. */
const KEYS_MS = 1000

/** No connection is made before its first use. `guarded` wraps a store that outlasts the process. Errors: FatalError. */
export function openObjects(
  options: ObjectOptions,
  keys?: TableKeys,
  guarded?: (store: ObjectStore) => StoreGuard,
): OpenedObjects {
  const { backupStore, s3Endpoint: endpoint, s3Region: region = options.region, s3Ca, s3Keys } = options
  const readKeys = s3Keys ? keysIn(s3Keys) : undefined
  const s3 = { endpoint, region, ca: s3Ca && readCa(s3Ca), keys: readKeys && recent(systemClock, KEYS_MS, readKeys) }
  const connection = new S3Connection(s3)
  const probeConnection = new S3Connection({ ...s3, attempts: PROBE_ATTEMPTS })
  const [clouds, probeClouds] = [openClouds(options), openClouds(options, PROBE_ATTEMPTS)]
  const close = async () => {
    clouds.close()
    probeClouds.close()
    await Promise.all([connection.close(), probeConnection.close()])
  }
  const { aroundObjects: around = store => store } = options
  const buckets = openBuckets(options, connection, clouds)
  const chosen = backupStore === undefined ? defaultStore(options) : storeAt(backupStore, connection, clouds)
  const store = chosen === NO_STORE ? chosen : around(chosen)
  const guardedStore = chosen === NO_STORE || chosen instanceof MemoryObjectStore ? undefined : guarded?.(store)
  const decrypted = (raw: ObjectStore) => (keys && raw !== NO_STORE ? new EncryptedObjects(raw, keys) : raw)
  return {
    objects: decrypted(guardedStore ?? store),
    guardedStore,
    storeAt: url => decrypted(storeAt(url, connection, clouds)),
    probedStore: backupStore === undefined ? undefined : storeAt(backupStore, probeConnection, probeClouds),
    buckets: { open: (bucket, owner) => buckets.open(bucket, owner).then(opened => opened && around(opened)) },
    connection: { close },
  }
}

function storeAt(url: string, connection: S3Connection, clouds: Clouds): ObjectStore {
  if (url.startsWith('file:')) return new FolderObjectStore(fileURLToPath(url), systemRandom)
  const { hostname, pathname } = new URL(url)
  const path = pathname.replace(/^\/|\/$/g, '')
  const prefix = path && `${path}/`
  const cloud = clouds.connectionTo(url)
  return cloud ? new CloudObjectStore(cloud, hostname, prefix) : new S3ObjectStore(connection, hostname, prefix)
}

function defaultStore({ dataDir, isDataDirImplicit }: ObjectOptions): ObjectStore {
  if (!dataDir) return new MemoryObjectStore()
  const folder = join(dataDir, 'backups')
  // Backups that are already in the folder must stay restorable.
  return isDataDirImplicit && !existsSync(folder) ? NO_STORE : new FolderObjectStore(folder, systemRandom)
}

function openBuckets({ buckets, dataDir }: ObjectOptions, connection: S3Connection, clouds: Clouds): Buckets {
  if (buckets?.startsWith('file:')) return new FolderBuckets(fileURLToPath(buckets), systemRandom)
  const cloud = buckets && clouds.connectionTo(buckets)
  if (cloud) return new CloudBuckets(cloud)
  if (buckets !== undefined) return new S3Buckets(connection)
  return dataDir ? new FolderBuckets(join(dataDir, 'buckets'), systemRandom) : new MemoryBuckets()
}

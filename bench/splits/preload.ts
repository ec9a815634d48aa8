/** Writes a dataset straight into the stores of a table. Requests would need an hour for 10 GB. */

import { cp, readdir, rm } from 'node:fs/promises'
import { join } from 'node:path'
import { systemClock } from '../../server/base/clock.ts'
import { syncFolder } from '../../server/base/files/filesystem.ts'
import { silent } from '../../server/base/logger.ts'
import { unlocked } from '../../server/data/codec/hidden.ts'
import { hashOfRow, rowKey } from '../../server/data/codec/key.ts'
import type { KeySchema } from '../../server/data/model/schema.ts'
import { itemSize } from '../../server/data/model/size.ts'
import { type PartitionSlice, schemaOf } from '../../server/data/model/table.ts'
import { RocksEngine } from '../../server/engine/store/engines/rocksdb/rocksdb.ts'
import { Store } from '../../server/engine/store/store.ts'
import { openTableKeys } from '../../server/main/adapters/encryption.ts'
import { type Dataset, itemText, KEY_PREFIX } from '../disk/dataset.ts'
import type { Site } from '../site.ts'

const COLLECTIONS_PER_COMMIT = 50

/** Returns the folder in which a storage node keeps its stores. */
export function storesOf({ folder }: Site, node: string): string {
  return join(folder, node, 'partitions')
}

/** Stops the cluster's own processes meanwhile. Each replica gets its own copy of the files. */
export async function preload(site: Site, dataset: Dataset): Promise<void> {
  const { cluster, metadata } = site
  const table = await site.table()
  for (const processes of [cluster.servers, cluster.storage]) await Promise.all(processes.map(each => each.stop()))
  const keys = await openTableKeys(
    { metadata, clock: systemClock, logger: silent },
    { encryptionKeyFile: cluster.security.TAVOLA_ENCRYPTION_KEY_FILE, region: 'us-east-1' },
  )
  const engine = new RocksEngine()
  for (const slice of table.partitions) {
    const [first, ...others] = cluster.storage.map(({ name }) => join(storesOf(site, name), slice.id))
    const store = await Store.open(engine, first!, slice.id)
    store.encryption.attach(await keys.keyring(table.id))
    await write(store, unlocked(schemaOf(table), store.encryption).key, slice, dataset)
    await store.close()
    for (const other of others) {
      await rm(other, { recursive: true })
      await cp(first!, other, { recursive: true })
      // The files of a real replica are on its disk.
      for (const name of await readdir(other, { recursive: true })) await syncFolder(join(other, name))
    }
  }
  await engine.close()
  await Promise.all(cluster.storage.map(node => node.start()))
  // The first server becomes the controller.
  for (const server of cluster.servers) await server.start()
}

/** The items are written in the order of their keys, so RocksDB need not sort them. */
async function write(store: Store, schema: KeySchema, { from, to }: PartitionSlice, dataset: Dataset): Promise<void> {
  const keyOf = (collection: number, sk: number) =>
    rowKey(schema, { pk: { S: KEY_PREFIX + collection }, sk: { N: String(sk) } })
  const firstKeys = Array.from({ length: dataset.items / dataset.perKey }, (_, at) => keyOf(at, 0))
  const collections = [...firstKeys.keys()]
    .filter(at => hashOfRow(firstKeys[at]!) >= from && hashOfRow(firstKeys[at]!) < to)
    .sort((a, b) => firstKeys[a]!.compare(firstKeys[b]!))
  const state = store.reader.state()
  let committed = Promise.resolve()
  for (let at = 0; at < collections.length; at += COLLECTIONS_PER_COMMIT) {
    store.writer.transaction(() => {
      for (const collection of collections.slice(at, at + COLLECTIONS_PER_COMMIT))
        for (let sk = 0; sk < dataset.perKey; sk++) {
          const json = itemText(dataset, collection, sk, state.items++)
          const size = itemSize(JSON.parse(json))
          store.writer.put(keyOf(collection, sk), { json, size }, undefined)
          state.bytes += size
        }
      store.writer.saveState(state)
    })
    await committed
    committed = store.commit()
  }
  await committed
}

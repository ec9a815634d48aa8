/** The rows of the disk benchmark. Each is measured on a database that has just started with nothing cached. */
import type { Job, Traffic } from './contestant.ts'
import { type Dataset, QUERY_ITEMS } from './dataset.ts'

export type Row = {
  name: string
  traffic: Traffic[]
  /** The row is measured while this job runs. */
  job?: Job
  /** Returns the row's own table, if it does not use the common one. */
  dataset?(common: Dataset): Dataset
}

const CONNECTIONS = 64
export const MIXED_RATE = 2000
const MIXED: Traffic = { mix: { GetItem: 80, PutItem: 20 }, connections: CONNECTIONS, rate: MIXED_RATE }
/** These writes fill a write buffer every ten seconds, and leave the disk and the cores mostly idle in between. */
const COMPACTING: Traffic = { mix: { GetItem: 10, 'new PutItem': 90 }, connections: CONNECTIONS, rate: 3000 }
const UNCACHED: Traffic = { mix: { GetItem: 100 }, connections: CONNECTIONS }
const HOT: Traffic = { mix: { 'hot GetItem': 100 }, connections: 16, rate: 500 }

const COLLECTIONS = 3
const COLLECTION_ITEMS = 100_000

export const ROWS: Row[] = [
  { name: 'get', traffic: [UNCACHED] },
  { name: 'query', traffic: [{ mix: { Query: 100 }, connections: CONNECTIONS }] },
  { name: 'put', traffic: [{ mix: { PutItem: 100 }, connections: CONNECTIONS }] },
  { name: 'insert', traffic: [{ mix: { 'new PutItem': 100 }, connections: CONNECTIONS }] },
  { name: 'lone', traffic: [{ mix: { GetItem: 100 }, connections: 1 }] },
  { name: 'lone-put', traffic: [{ mix: { PutItem: 100 }, connections: 1 }] },
  { name: 'compacting', traffic: [COMPACTING] },
  { name: 'mixed', traffic: [MIXED] },
  { name: 'hot', traffic: [HOT, UNCACHED] },
  // More connections would bring this smaller table into the cache within the warm-up.
  { name: 'collections', traffic: [{ mix: { Query: 100 }, connections: 1 }], dataset: largeCollections },
  { name: 'backup', traffic: [MIXED], job: 'backup' },
  { name: 'split', traffic: [MIXED], job: 'split' },
]

function largeCollections({ items, bytes }: Dataset): Dataset {
  const perKey = Math.max(QUERY_ITEMS, Math.min(COLLECTION_ITEMS, Math.floor(items / COLLECTIONS)))
  return { items: perKey * COLLECTIONS, bytes, perKey, order: 'random' }
}

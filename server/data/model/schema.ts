/** The parts of a table definition that evaluation, routing and validation need. */
import type { ScalarType } from './item.ts'

/** A partition key attribute with a `salt` is stored as a digest in the keys of rows (data/codec/hashed.ts). */
export type KeyAttribute = { name: string; type: ScalarType; salt?: string }

/** Tables and local indexes have one hash and at most one range attribute; global indexes up to four of each. */
export type KeySchema = { hash: KeyAttribute[]; range: KeyAttribute[]; hidden?: Hiding }

/** Rows have a digest in place of their partition key (data/codec/hidden.ts). */
export type Hiding = {
  /** The id of the secret among the table's keys. */
  secretId: number
  /** It is empty for the table and its local indexes. A global index has its id, so that its digests are its own. */
  domain: string
  /** Only an unlocked schema has the secret, and can build keys. Browsers load this file, so `hidden.ts` has its type. */
  secret?: object
}

export type Projection =
  | { type: 'ALL' }
  | { type: 'KEYS_ONLY' }
  /** The index contains the keys and the listed attributes. */
  | { type: 'INCLUDE'; attributes: string[] }

export type DistanceFunction = 'COSINE' | 'DOT_PRODUCT' | 'EUCLIDEAN'

export type VectorSchema = {
  attribute: string
  dimensions: number
  distance: DistanceFunction
  /** The inline filters. */
  filters: KeyAttribute[]
}

export type IndexSchema = {
  /** The id is never reused, so an index that is recreated under the same name starts empty. */
  id: string
  name: string
  kind: 'LOCAL' | 'GLOBAL'
  key: KeySchema
  projection: Projection
  /** This makes a global index a vector index. Its key then consists of the HASH attribute, or is empty. */
  vector?: VectorSchema
}

/** Selects the item images that stream records contain. */
export type StreamViewType = 'NEW_IMAGE' | 'OLD_IMAGE' | 'NEW_AND_OLD_IMAGES' | 'KEYS_ONLY'

/** A table's change stream. Its label is unique among the table's streams. */
export type StreamSchema = { label: string; viewType: StreamViewType }

export type TableSchema = {
  /** The UUID that identifies the table. */
  tableId: string
  key: KeySchema
  /** Indexes are sorted by name, because DynamoDB reports the first violated index in that order. */
  indexes: IndexSchema[]
  /** The stream is absent if changes are not recorded. */
  stream?: StreamSchema
  /** The name of the TTL attribute, if TTL is enabled. */
  timeToLive?: string
  /** In a global table, this region's member ID and the number of departed members. The name is stored. */
  replica?: { id: string; departures: number }
}

/** All key attributes, hash first. */
export function keyAttributes(key: KeySchema): KeyAttribute[] {
  return key.range.length === 0 ? key.hash : [...key.hash, ...key.range]
}

/** Returns the attributes of a vector index that a search condition may name. */
export function searchAttributes({ key, vector }: IndexSchema): KeyAttribute[] {
  return [...key.hash, ...vector!.filters]
}

/** Returns the attribute names that the index projects, or undefined if it projects all. */
export function projectedNames(table: KeySchema, index: IndexSchema): Set<string> | undefined {
  if (index.projection.type === 'ALL') return undefined
  const names = new Set([...keyAttributes(index.key), ...keyAttributes(table)].map(attribute => attribute.name))
  if (index.vector) for (const { name } of index.vector.filters) names.add(name)
  if (index.projection.type === 'INCLUDE') for (const name of index.projection.attributes) names.add(name)
  return names
}

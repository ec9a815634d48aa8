/**
 * Builds the keys of stored rows from items with valid key attributes. A key begins with the four-byte big-endian hash
 * of its hash attributes, which selects the partition. The encoded attributes follow (`order.ts`), so byte order equals
 * DynamoDB's order. An encrypted table has digests in place of some of them (`hidden.ts`).
 */

import { getOwn, type Item } from '../model/item.ts'
import type { IndexSchema, KeyAttribute, KeySchema } from '../model/schema.ts'
import { HASH_SIZE, hashKey } from './hash.ts'
import { storedKeyValue } from './hashed.ts'
import { hideItemKey, hidePartitionKey } from './hidden.ts'
import { finishKey, type KeyWriter, startKey, writeValue } from './order.ts'

/** Encodes the primary key of an item. */
export function rowKey(table: KeySchema, item: Item): Buffer {
  const writer = startKey()
  writeHashed(writer, table, item)
  writeAttributes(writer, table.range, item)
  return finishKey(writer)
}

/** Encodes a local index key: the table's hash key, the index's range key, then the table's range key. */
export function localIndexKey(table: KeySchema, index: IndexSchema, item: Item): Buffer {
  const writer = startKey()
  writeHashed(writer, table, item)
  writeAttributes(writer, index.key.range, item)
  writeAttributes(writer, table.range, item)
  return finishKey(writer)
}

/** Encodes a global index key: the index's hash and range keys, then the table's primary key. */
export function globalIndexKey(table: KeySchema, index: IndexSchema, item: Item): Buffer {
  const writer = startKey()
  writeHashed(writer, index.key, item)
  writeAttributes(writer, index.key.range, item)
  writeItemKey(writer, table, index, item)
  return finishKey(writer)
}

/** Appends the primary key as the rows of a global index have it. */
export function writeItemKey(writer: KeyWriter, table: KeySchema, index: IndexSchema, item: Item): void {
  const start = writer.length
  writeAttributes(writer, table.hash, item)
  writeAttributes(writer, table.range, item)
  if (index.key.hidden) hideItemKey(writer, start, index.key.hidden)
}

/** The hash, 0 .. 2^32 - 2, that a row's key begins with. */
export function hashOfRow(key: Buffer): number {
  return key.readUInt32BE(0)
}

/** Reserves space for the hash, which `endHashed` fills in. */
export function startHashed(writer: KeyWriter): void {
  writer.length = HASH_SIZE
}

/** Hashes the bytes written since `startHashed` and stores the result in front of them. */
export function endHashed(writer: KeyWriter, key: KeySchema | undefined): void {
  if (key?.hidden) hidePartitionKey(writer, key.hidden)
  else writer.bytes.writeUInt32BE(hashKey(writer.bytes, HASH_SIZE, writer.length), 0)
}

function writeHashed(writer: KeyWriter, key: KeySchema, item: Item): void {
  startHashed(writer)
  writeAttributes(writer, key.hash, item)
  endHashed(writer, key)
}

function writeAttributes(writer: KeyWriter, attributes: KeyAttribute[], item: Item): void {
  for (const attribute of attributes) writeValue(writer, storedKeyValue(attribute, getOwn(item, attribute.name)!))
}

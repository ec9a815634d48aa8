import { createHmac, createSecretKey } from 'node:crypto'
import test from 'ava'
import { unlocked } from '../../../server/data/codec/hidden.ts'
import { globalIndexKey, hashOfRow, localIndexKey, rowKey } from '../../../server/data/codec/key.ts'
import { queryRange } from '../../../server/data/codec/range.ts'
import { hashesOf, vectorRowKey } from '../../../server/data/codec/vector-row.ts'
import type { Item } from '../../../server/data/model/item.ts'
import type { IndexSchema, KeyAttribute, TableSchema } from '../../../server/data/model/schema.ts'

const SECRET = Buffer.alloc(32, 7)
const text = (name: string): KeyAttribute => ({ name, type: 'S' })
const keyOf = (hash: KeyAttribute[], range: KeyAttribute[], domain = '') => ({
  hash,
  range,
  hidden: { secretId: 1, domain },
})
const indexOf = (id: string, kind: IndexSchema['kind'], hash: KeyAttribute[], range: KeyAttribute[]): IndexSchema => ({
  ...{ id, name: id, kind, projection: { type: 'ALL' } },
  key: keyOf(hash, range, kind === 'GLOBAL' ? id : ''),
})
const STORED: TableSchema = {
  tableId: 't',
  key: keyOf([text('pk')], [text('sk')]),
  indexes: [
    indexOf('local', 'LOCAL', [text('pk')], [text('rank')]),
    indexOf('global', 'GLOBAL', [text('owner'), { name: 'n', type: 'N' }], [text('rank')]),
    indexOf('same', 'GLOBAL', [text('pk')], []),
  ],
}
const withSecret = (secret: Buffer) => unlocked(STORED, { digestKey: () => createSecretKey(secret) })
const table = withSecret(SECRET)
const [local, global, same] = table.indexes as [IndexSchema, IndexSchema, IndexSchema]
const ITEM: Item = {
  pk: { S: 'ann@mail' },
  sk: { S: 'sort' },
  rank: { S: 'first' },
  owner: { S: 'bob@mail' },
  n: { N: '7' },
}
const mac = (message: string) => createHmac('sha256', SECRET).update(message, 'latin1').digest().toString('latin1')

test('the stored form of hidden keys stays the same', t => {
  const partition = mac('partition//ann@mail\0\0').slice(0, 20)
  t.is(rowKey(table.key, ITEM).toString('latin1'), `${partition}sort\0\0`)
  t.is(localIndexKey(table.key, local, ITEM).toString('latin1'), `${partition}first\0\0sort\0\0`)
  const inIndex = mac('partition/global/bob@mail\0\0\x03A\x08\0').slice(0, 20)
  const item = mac('item/global/ann@mail\0\0sort\0\0').slice(0, 16)
  t.is(globalIndexKey(table.key, global, ITEM).toString('latin1'), `${inIndex}first\0\0${item}`)
  t.is(vectorRowKey(table.key, global, { ...ITEM }).toString('latin1', 4), item)
})

test('the hash depends on the secret and on the index, so it confirms no guess', t => {
  const { hash, range } = table.key
  const keys = [table.key, withSecret(Buffer.alloc(32, 8)).key, same.key, { hash, range }]
  t.is(new Set(keys.map(key => hashOfRow(rowKey(key, ITEM)))).size, 4)
  t.is(new Set(keys.map(key => hashesOf(key, ITEM.pk!).from)).size, 4)
})

test('a query covers the rows of its partition key in their order', t => {
  const keys = ['a', 'ab', 'b'].map(S => rowKey(table.key, { ...ITEM, sk: { S } }))
  t.deepEqual(keys.toSorted(Buffer.compare), keys)
  const { from, to } = queryRange([ITEM.pk!], [{ operator: 'begins_with', values: [{ S: 'a' }] }], table.key)
  const other = rowKey(table.key, { pk: { S: 'ann@mail2' }, sk: { S: 'a' } })
  const isInside = (key: Buffer) => key.compare(from) >= 0 && key.compare(to) < 0
  t.deepEqual([...keys, other].map(isInside), [true, true, false, false])
})

test('INV-E8: the JSON of a schema has no secret, and builds no key', t => {
  t.is(JSON.stringify(table), JSON.stringify(STORED))
  const message = /without the secret/
  for (const { key } of [STORED, unlocked(STORED, { digestKey: () => undefined })]) {
    t.throws(() => rowKey(key, ITEM), { message })
    t.throws(() => queryRange([ITEM.pk!], [], key), { message })
  }
  t.deepEqual(rowKey(structuredClone(table).key, ITEM), rowKey(table.key, ITEM))
})

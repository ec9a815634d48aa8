/** `load` replaces an item only on request. */
import { join } from 'node:path'
import test from 'ava'
import { launchTavola } from '../../../scripts/harness/process.ts'
import { connect } from '../../../server/tools/transfer/endpoint.ts'
import { dumpTable } from '../../../server/tools/transfer/files/dump.ts'
import { findTable } from '../../../server/tools/transfer/tables.ts'
import { fill, makeTable, startApi } from '../../api/api.ts'
import { refusalOf, startApiProxy } from '../../helpers/api-proxy.ts'
import { tempFolder } from '../../helpers/temp.ts'
import { loaderFor } from './loading.ts'
import { folderWith } from './samples.ts'

const { node, db, docs } = await startApi()
const endpoint = connect({ url: node.endpoint })
const key = [{ AttributeName: 'id', AttributeType: 'S' as const }]
const { load, contentOf } = loaderFor(endpoint)

async function tableWith(...items: Record<string, unknown>[]): Promise<string> {
  const table = await makeTable(db, { key: 'id:S' })
  await fill(docs, table, items)
  return table
}

test('an existing item that differs is kept and named, unless the command may overwrite', async t => {
  const table = await tableWith({ id: 'a', total: 1, paid: true })
  const before = await contentOf(table)
  const file = join(await folderWith(t, { 'o.csv': 'id,total\nb,2\na,1' }), 'o.csv')
  const run = async (...flags: string[]) => {
    const launched = launchTavola(['--api', node.endpoint, '--table', table, ...flags], { command: ['load', file] })
    return `${(await launched.exit).code} ${launched.stdout()}${launched.stderr()}`
  }
  const refusal =
    /not replace 1 existing item. First, line 3 of \S+o.csv differs from the item {"id":{"S":"a"}}.*--overwrite/
  t.regex(await run(), new RegExp(`^1 .*${refusal.source}`, 's'))
  t.regex(await load(file, { table, dryRun: true }), refusal)
  t.regex(await load(file, { table, dryRun: true, overwrite: true }), /would replace 1 existing item.*\nWould load 2/)
  t.deepEqual(await contentOf(table), before)
  t.regex(await run('--overwrite'), /^0 /)
  t.deepEqual(await contentOf(table), ['{"id":"a","total":1}', '{"id":"b","total":2}'])
})

test('an equal item is no error however it is written, and only a table with items is read', async t => {
  const operations: string[] = []
  const proxy = await startApiProxy(node.endpoint, ({ operation }) => void operations.push(operation))
  t.teardown(proxy.close)
  const table = await tableWith()
  const loadItems = async (...items: object[]) =>
    load(await folderWith(t, { 'i.json': items }), { table }, connect({ url: proxy.url }))
  const first = { id: { S: 'a' }, n: { N: '1.0' }, set: { NS: ['1', '2'] } }
  const second = { set: { NS: ['2.0', '1'] }, n: { N: '1' }, id: { S: 'a' } }
  t.regex(await loadItems(first, second), /\nLoaded 1 item/)
  t.false(operations.splice(0).includes('BatchGetItem'))
  t.regex(await loadItems(second), /^Loaded 1 item/)
  t.false(operations.includes('BatchWriteItem'))
})

test('different items with one key fail a load before it writes', async t => {
  const folder = await folderWith(t, { 'lines.csv': 'id,line\na,1\nb,1\na,2' })
  for (const dryRun of [true, false])
    t.regex(
      await load(folder, { key, dryRun }),
      /1 time with a different item. First, line 4 .* of line 2.*--overwrite/,
    )
  t.is(await findTable(endpoint, 'lines'), undefined)
})

test('a load that is too large to be checked first keeps existing items, and fails for repeated keys', async t => {
  const rows = Array.from({ length: 24 }, (_, i) => `k${i},${'x'.repeat(360_000)}\n`).join('')
  const folder = await folderWith(t, { 'large.csv': `id,s\n${rows}a,new\nk0,again\n` })
  const TableName = await tableWith({ id: 'a', s: 'old' })
  const repeat = /with a different item. First, line 27 .* of line 2\./
  const output = await load(folder, { table: TableName })
  t.regex(output, repeat)
  t.regex(output, /not replace 1 existing item. First, line 26 .*\nThe load stopped after 24 writes/)
  t.is((await docs.get({ TableName, Key: { id: 'a' }, ConsistentRead: true })).Item!.s, 'old')
  t.regex(await load(folder, { key }), repeat)
})

test('a dump does not undo later changes', async t => {
  const table = await tableWith({ id: 'a', n: 1 })
  const { path } = await dumpTable(endpoint, table, await tempFolder(t))
  await fill(docs, table, [{ id: 'a', n: 2 }])
  t.regex(await load(path), /not replace 1 existing item/)
  t.deepEqual(await contentOf(table), ['{"id":"a","n":2}'])
})

test('an item that the files delete is no obstacle', async t => {
  const table = await tableWith({ id: 'a', n: 1 }, { id: 'b', n: 1 })
  const put = (S: string) => ({ PutRequest: { Item: { id: { S } } } })
  const remove = (S: string) => ({ DeleteRequest: { Key: { id: { S } } } })
  const folder = await folderWith(t, { 'w.json': { [table]: [remove('a'), put('a'), put('b'), remove('b')] } })
  t.regex(await load(folder), /^Loaded 1 item .* and deleted 1/)
  t.deepEqual(await contentOf(table), ['{"id":"a"}'])
})

test('a key that may not read the table must ask to overwrite', async t => {
  const proxy = await startApiProxy(node.endpoint, ({ operation }) =>
    /Scan|Get/.test(operation) ? refusalOf('AccessDeniedException') : undefined,
  )
  t.teardown(proxy.close)
  const [table, writer] = [await tableWith({ id: 'a', n: 1 }), connect({ url: proxy.url })]
  const folder = await folderWith(t, { 'i.csv': 'id\na' })
  t.regex(await load(folder, { table }, writer), /BatchGetItem .*\n.*--overwrite/)
  t.deepEqual(await contentOf(table), ['{"id":"a","n":1}'])
  for (const dryRun of [true, false])
    t.regex(await load(folder, { table, overwrite: true, dryRun }, writer), / 1 item /)
})

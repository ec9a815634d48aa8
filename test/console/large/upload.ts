/** Uploading files. */
import { readFile } from 'node:fs/promises'
import type { ExecutionContext } from 'ava'
import type { Route } from 'playwright-core'
import { countItems } from '../sdk-batches.ts'
import { createTable, db, type Item, node, note, open, scenario, stored, user } from '../setup.ts'
import { extraOrder, fillOrders, ORDER_COUNT, ORDERS, order, RARE_ORDER } from './orders.ts'

async function chooseFile(table: string, content: string | Buffer): Promise<void> {
  await open(table, 'transfer')
  await user.field('File').setInputFiles({ name: 'items', mimeType: 'text/plain', buffer: Buffer.from(content) })
  await user.sees(`Upload to ${table}`)
}

async function upload(outcome: string, overwrites = false): Promise<void> {
  await user.field('Overwrite existing items').setChecked(overwrites)
  await user.press('Upload')
  await user.sees(outcome)
  await user.confirm('Done')
}

function lines(count: number): string {
  return Array.from({ length: count }, (_, i) => `{"id": "k${i}"}\n`).join('')
}

/** Lets `handle` decide the fate of the page's writes until the test ends. */
async function interceptWrites(t: ExecutionContext, handle: (route: Route, operation: string) => Promise<unknown>) {
  await user.page.route(`${node.endpoint}/`, route => {
    const operation = route.request().headers()['x-amz-target']!.split('.')[1]!
    return /^(BatchWrite|BatchExecute|Put)/.test(operation) ? handle(route, operation) : route.continue()
  })
  t.teardown(() => user.page.unrouteAll({ behavior: 'ignoreErrors' }))
}

function refuse(route: Route, code: string, status = 400): Promise<void> {
  return route.fulfill({ status, json: { __type: code, message: 'Refused by the test' } })
}

scenario('a CSV file from Excel is previewed, corrected and uploaded', async t => {
  const [first] = [await extraOrder(t, '007'), await extraOrder(t, '8')]
  const rows = ['Orders;;;;;', 'Customer;ID;name;zip;price;stock', 'extra;007;Müller;01067;1.234,50;3']
  const csv = [...rows, 'extra;8;"a;b";10115;0,5;4', ';;;;;', ''].join('\r\n')
  await chooseFile(ORDERS, Buffer.from(csv, 'latin1'))
  await user.sees('use the encoding windows-1252')
  await user.choose({ Encoding: 'windows-1252' })
  await user.sees('Müller', '1234.5', 'It is text, because line 3 has "01067"', /^2 items$/)
  await user.sees('Skipped 1 line above it', 'The column "Customer" is stored as "customer"')
  t.is(await user.field('Type of price').locator('option:checked').textContent(), 'Number (auto)')
  t.deepEqual(await user.barriers(), [])
  await user.choose({ 'Type of stock': 'Leave out' })
  await upload('2 items written')
  const expected = { ...first.Key, name: { S: 'Müller' }, zip: { S: '01067' }, price: { N: '1234.5' } }
  t.deepEqual(await first.stored(), expected)
})

scenario('plain JSON and a file for batch-write-item are uploaded, and overwrite only on request', async t => {
  const digits = '12345678901234567890123456789012345678'
  const [a, b] = [await extraOrder(t), await extraOrder(t, 'b')]
  await a.put({ text: { S: 'kept' } })
  const key = (id: string) => `"customer": "extra", "id": "${id}"`
  await chooseFile(ORDERS, `[{${key('a')}},\n{${key('b')}},\n{${key('b')}, "it's": ${digits}, "?": [null]}]`)
  await user.sees('Line 3 has the same key as line 2')
  await upload('1 item written, 1 skipped')
  t.deepEqual(await a.stored(), { ...a.Key, text: { S: 'kept' } })
  t.deepEqual(await b.stored(), { ...b.Key, "it's": { N: digits }, '?': { L: [{ NULL: true }] } })

  const Item = { ...a.Key, tags: { SS: ['x'] } }
  await chooseFile(ORDERS, JSON.stringify({ another: [{ PutRequest: { Item } }] }))
  await user.sees(/^DynamoDB JSON$/, 'String set')
  await upload('1 item written, 0 skipped', true)
  t.deepEqual(await a.stored(), Item)
})

scenario('a downloaded CSV file is uploaded unchanged, and another one follows the types in the table', async t => {
  const items: Item[] = [
    { ...note('+155501000', 'Todo:\n- milk'), zip: { S: '10115' }, set: { NS: ['9007199254740993'] } },
    { ...note('b', ''), zip: { NULL: true }, address: { M: { city: { S: 'Rome' } } } },
  ]
  await createTable('sheet', items)
  await open('sheet', 'transfer')
  await user.choose({ 'File format': 'CSV, for spreadsheets' })
  const [download] = await Promise.all([user.page.waitForEvent('download'), user.press('Download')])
  await chooseFile('sheet', await readFile(await download.path()))
  await upload('2 items written', true)
  t.is(await countItems(node.endpoint, 'sheet'), 2)
  for (const item of items) t.deepEqual(await stored('sheet', item.id!.S!), item)
  await chooseFile('sheet', 'id,zip\nc,20095')
  await user.sees('It is text, because other items of the table have text there')
  await upload('1 item written')
  t.like(await stored('sheet', 'c'), { zip: { S: '20095' } })
})

scenario('the download of 50,000 items is uploaded in batches', async t => {
  await fillOrders()
  await createTable('reloaded')
  t.teardown(() => db.deleteTable({ TableName: 'reloaded' }))
  await open(ORDERS, 'transfer')
  const [download] = await Promise.all([user.page.waitForEvent('download'), user.press('Download')])
  await chooseFile('reloaded', await readFile(await download.path()))
  await user.sees('50,000 items')
  await user.page.evaluate(`{
    const { send } = XMLHttpRequest.prototype
    window.requests = 0
    XMLHttpRequest.prototype.send = function (body) { requests++; send.call(this, body) }
  }`)
  await user.press('Upload')
  await user.page.getByText('50,000 items written').waitFor({ timeout: 240_000 })
  const requests = await user.page.evaluate<number>('requests')
  t.true(requests >= ORDER_COUNT / 25 && requests < ORDER_COUNT / 20, `${requests} requests`)
  t.is(await countItems(node.endpoint, 'reloaded'), ORDER_COUNT)
  t.deepEqual(await stored('reloaded', `order-${RARE_ORDER}`), order(RARE_ORDER))
  await user.leave()
})

for (const overwrites of [false, true])
  scenario(`an upload that ${overwrites ? 'overwrites' : 'skips'} repeats unprocessed and failed writes`, async t => {
    const TableName = `repeated-${overwrites}`
    await createTable(TableName)
    let count = 0
    await interceptWrites(t, async route => {
      const turn = ++count % 5
      if (turn === 1) return refuse(route, 'ProvisionedThroughputExceededException')
      if (turn === 2) return count % 2 ? route.abort() : refuse(route, 'InternalServerError', 500)
      // The server gets the first ten writes of the batch, and the others are reported as throttled.
      const { Statements, RequestItems } = route.request().postDataJSON()
      const rest: unknown[] = (Statements ?? RequestItems[TableName]).splice(10)
      const json = await (await route.fetch({ postData: { Statements, RequestItems } })).json()
      if (Statements) json.Responses.push(...rest.map(() => ({ Error: { Code: 'ThrottlingError' } })))
      else if (rest.length > 0) json.UnprocessedItems = { [TableName]: rest }
      return route.fulfill({ json })
    })
    await chooseFile(TableName, lines(210))
    await upload('210 items written, 0 skipped', overwrites)
    t.is(await countItems(node.endpoint, TableName), 210)
  })

scenario('items whose write lost its answer count as written', async t => {
  await createTable('unanswered', [note('k0', 'kept')])
  let count = 0
  await interceptWrites(t, route => (++count === 1 ? route.fetch().then(() => route.abort()) : route.continue()))
  await chooseFile('unanswered', lines(5))
  await upload('4 items written, 1 skipped')
  t.is(count, 2)
})

scenario('an upload can be stopped, counts exactly, and continues where it was', async t => {
  await createTable('stopped')
  let allowed = 3
  await interceptWrites(t, route => (allowed-- > 0 ? route.continue() : refuse(route, 'ThrottlingException')))
  await chooseFile('stopped', lines(1000))
  await user.press('Upload')
  await user.sees('capacity limit', '75 items written')
  t.deepEqual(await user.barriers(), [])
  t.regex(await user.answers('dismiss', () => user.page.keyboard.press('Escape')), /Stop the upload/)
  await user.press('Stop')
  await user.sees('Stopped: 75 items written, 0 skipped, 925 left')
  t.is(await countItems(node.endpoint, 'stopped'), 75)
  allowed = Number.POSITIVE_INFINITY
  await user.press('Upload again')
  await user.sees('1,000 items written, 0 skipped')
  await user.confirm('Done')
})

scenario('items that no batch takes are put one by one, and a refused item is named by its line', async t => {
  await createTable('singles', [note('k0', 'kept')])
  const wide = Object.fromEntries(
    Array.from({ length: 1000 }, (_, i): [string, Item[string]] => [`name${i}`, { N: '1' }]),
  )
  await chooseFile('singles', `${lines(2)}${JSON.stringify({ ...wide, id: { S: 'wide' } })}`)
  await upload('2 items written, 1 skipped')
  t.deepEqual(await stored('singles', 'k0'), note('k0', 'kept'))
  t.deepEqual(await stored('singles', 'wide'), { ...wide, id: { S: 'wide' } })

  await chooseFile('singles', `${lines(2)}{"id": "large", "text": "${'x'.repeat(410_000)}"}`)
  await user.sees(/^Line 3: Item size/)
  await user.confirm('Cancel')

  await interceptWrites(t, route =>
    route.request().postData()!.includes('k2') ? refuse(route, 'ValidationException') : route.continue(),
  )
  await chooseFile('singles', lines(3))
  await user.press('Upload')
  await user.sees(/^Line 3: Refused by the test/, '1 left')
  await user.confirm('Close')

  await interceptWrites(t, (route, operation) =>
    operation === 'PutItem' ? route.continue() : refuse(route, 'AccessDeniedException'),
  )
  await chooseFile('singles', lines(30))
  await upload('30 items written', true)
})

scenario('a file with more than two million items is refused', async t => {
  await createTable('too-many')
  await chooseFile('too-many', `id\n${Array.from({ length: 2_000_001 }, (_, i) => i.toString(36)).join('x\n')}x`)
  await user.sees('2,000,000 items. Use "tavola load"')
  t.is(await user.page.getByRole('button', { name: 'Upload', exact: true }).getAttribute('aria-disabled'), 'true')
  await user.confirm('Cancel')
})

/** Finding items: filters, statements, suggestions, links, the history and downloads. */
import { readFile } from 'node:fs/promises'
import { textOf } from '../browser.ts'
import { createTable, note, open, scenario, stored, user } from '../setup.ts'
import { fillOrders, ORDERS, order, RARE_ORDER } from './orders.ts'

const RARE_ID = `order-${RARE_ORDER}`

/** Starts with an empty history. */
async function openOrders(parameters = ''): Promise<void> {
  await fillOrders()
  if (user.page.url().startsWith('http')) await user.page.evaluate('sessionStorage.clear()')
  await user.leave()
  await open(ORDERS, 'items', parameters)
}

async function filterBy(Attribute: string, Value: string): Promise<void> {
  if ((await user.field('Attribute').count()) === 0) await user.press('Add filter')
  await user.fill({ Attribute, Value })
  await user.press('Run')
}

async function download(choices: Record<string, string>): Promise<string> {
  await user.press('Download')
  await user.choose(choices)
  const [file] = await Promise.all([user.page.waitForEvent('download'), user.confirm('Download')])
  return readFile(await file.path(), 'utf8')
}

scenario('a filter finds one item among 50,000 by its path, and can be stopped and continued', async t => {
  await openOrders()
  await user.sees(/^100 items/)
  const released = Promise.withResolvers<void>()
  let scans = 0
  await user.page.route('**/', async route => {
    if (route.request().postData()?.includes('Berlin') && ++scans === 3) await released.promise
    await route.continue()
  })
  t.teardown(() => user.page.unrouteAll())
  await filterBy('address.city', 'Berlin')
  await user.sees(/^0 items of 500 read · [\d.]+ read units · Reading/)
  t.is(await user.field('Read').getAttribute('value'), '0.01')
  t.deepEqual(await user.barriers(), [])
  await user.press('Stop')
  released.resolve()
  await user.sees(/^0 items of 500 read.*Stopped/)
  t.is(scans, 3)
  await user.press('Continue')
  await user.sees(/^1 item of 50,000 read.*No more items/, RARE_ID)
})

scenario('a statement finds one item among 50,000, and Ctrl+Enter runs it', async t => {
  await openOrders()
  await user.press('PartiQL')
  await user.fill({ Statement: `SELECT * FROM orders WHERE address.city = 'Berlin'` })
  await user.page.keyboard.press('Control+Enter')
  await user.sees(/^1 item · [\d,]+ read units · No more items/, RARE_ID)
  t.notRegex(user.page.url(), /Berlin/)
  t.deepEqual(await user.barriers(), [])

  await user.fill({ Statement: `SELECT * FROM orders\nWHERE id = '${'é'.repeat(100)}' ADN paid = true` })
  await user.sees('Line 2, column 115: Unexpected token after expression.')
  t.is(await user.page.locator('.cm-lintRange-error').textContent(), 'ADN')

  await user.fill({ Statement: 'SELECT * FROM orders WHERE ' })
  await user.page.keyboard.type('app')
  await user.page.getByRole('option', { name: /app\.version/ }).click()
  t.is(await textOf(user.field('Statement')), 'SELECT * FROM orders WHERE "app.version"')
})

scenario('names with dots are found, and paths and types are completed', async t => {
  await openOrders('mode=Query&key1.value=customer-0')
  await user.sees(/^50 items/)
  for (const [name, value, found] of [
    ['app.version', '1.0', /^8 items of 50/],
    ['"app.version"', '1.1', /^7 items of 50/],
    ['address.zip', '1003', /^1 item of 50/],
  ] as const) {
    await filterBy(name, value)
    await user.sees(found)
  }
  t.is(await user.field('Type').inputValue(), 'N')
  const offered = await user.page.evaluate<string[]>(
    '[...document.querySelector("input[list]").list.options].map(option => option.value)',
  )
  for (const path of ['address.city', '"app.version"', 'total']) t.true(offered.includes(path), path)
})

scenario('a Query of the table or an index is suggested, and so is a missing index', async t => {
  await openOrders('filter1=customer&filter1.value=customer-3')
  await user.sees('A Query of the table')
  await user.press('Run as a Query')
  await user.sees(/^50 items · /)
  await openOrders('filter1=status&filter1.value=lost')
  await user.sees('A Query of the index byStatus')
  await user.press('Run as a Query')
  await user.sees(/^1 item · 0.5 read units/, RARE_ID)
  t.is(await user.field('status (partition key)').inputValue(), 'lost')
  await openOrders('filter1=coupon0&filter1.value=spring')
  await user.sees('A global index with the partition key coupon0')
})

scenario('a search survives other tabs, Back and a reload, and its values are shared only on request', async t => {
  await openOrders()
  await user.press('Query')
  await user.fill({ 'customer (partition key)': 'customer-12' })
  await filterBy('status', 'open')
  await user.sees(/^13 items of 50/)
  const url = user.page.url()
  t.regex(url, /mode=Query.*filter1=status/)
  t.notRegex(url, /customer-12|open/)

  await user.fill({ Value: 'not yet run' })
  const link = (name: string) => user.page.getByRole('link', { name, exact: true }).click()
  const leave = () => link('Settings').then(() => user.sees('Deletion protection'))
  for (const comeBack of [
    () => link('Items'),
    () => user.page.goBack(),
    () => link('Items').then(() => user.page.reload()),
  ]) {
    await leave()
    await comeBack()
    await user.sees(/^13 items of 50/)
    t.is(await user.field('Value').inputValue(), 'not yet run')
  }
  await filterBy('status', 'shipped')
  await user.sees(/^12 items of 50/)
  await user.press('History')
  t.deepEqual(await user.barriers(), [])
  await user.confirm('Query the table where customer = customer-12 and status = open')
  await user.sees(/^13 items of 50/)

  await user.press('Share')
  t.is(await textOf(user.field('Link')), url)
  await user.field('Include the values').check()
  await user.sees('customer-12')
  const shared = await textOf(user.field('Link'))
  await openOrders(url.split('?')[1])
  await user.sees('does not include the values', 'No search has run')
  await openOrders(shared.split('?')[1])
  await user.sees(/^13 items of 50/)
})

scenario('a statement that writes runs only when the user chooses Run', async t => {
  const TableName = 'guarded'
  const statement = `/* SELECT */ UPDATE guarded SET runs = runs + 1 WHERE id = 'a'`
  await createTable(TableName, [{ ...note('a', 'text'), runs: { N: '0' } }])
  const sent: string[] = []
  const record = (request: { postData(): string | null }) => sent.push(request.postData() ?? '')
  user.page.on('request', record)
  t.teardown(() => void user.page.off('request', record))

  await open(TableName, 'items', String(new URLSearchParams({ mode: 'PartiQL', statement })))
  await user.sees('so it has not run', 'UPDATE')
  await user.press('Run')
  await user.sees('The statement was executed')
  await user.page.reload()
  await user.sees('so it has not run')
  await open(TableName)
  await user.press('Refresh', 'History')
  await user.confirm(`${statement} Write`)
  await user.sees('so it has not run', /^1 item ·/)
  t.is(sent.filter(body => body.includes('UPDATE')).length, 1)
  t.is((await stored(TableName, 'a'))!.runs!.N, '1')
})

scenario('a new outcome replaces the previous error', async t => {
  await openOrders('mode=PartiQL&statement=SELECT * FROM absent')
  const alerts = () => user.page.getByRole('alert').allTextContents()
  await user.sees('ResourceNotFoundException')
  await user.fill({ Statement: 'DELETE FROM orders' })
  await user.press('Run')
  await user.sees('ValidationException')
  t.is((await alerts()).length, 1)
  await user.press('Scan')
  await filterBy('total', 'much')
  await user.sees(/^total: /)
  t.is((await alerts()).length, 1)
  await user.press('Remove', 'Run')
  await user.sees(/^100 items/)
  t.deepEqual(await alerts(), [])
})

scenario('the selected, the loaded or all matching items are downloaded', async t => {
  await openOrders('mode=Query&index=byStatus&key1.value=open')
  await user.sees(/^100 items/)
  await user.press('Load more')
  await user.sees(/^200 items/)
  const csv = (await download({ Items: 'The 200 loaded items', Format: 'CSV, for spreadsheets' })).trim().split('\r\n')
  t.deepEqual([csv[0], csv.length], ['"customer (S)","id (S)","status (S)","total (N)"', 201])
  const all = await download({ Items: 'All that match the search', Format: 'DynamoDB JSON lines, with exact types' })
  t.is(new Set(all.trim().split('\n')).size, 12_500)

  await openOrders('mode=Query&key1.value=customer-0')
  await user.field('Select customer-0 · order-00003').check()
  t.deepEqual(JSON.parse(await download({ Format: 'DynamoDB JSON lines, with exact types' })), { Item: order(3) })
})

scenario('a search continues after an error, and ends at the limit of the grid', async t => {
  await createTable('endless')
  const Items = Array.from({ length: 50_000 }, (_, i) => ({ id: { S: `${i}` } }))
  const starts: unknown[] = []
  await user.page.route('**/', route => {
    if (!route.request().headers()['x-amz-target']?.endsWith('.Scan')) return route.continue()
    if (starts.push(route.request().postDataJSON().ExclusiveStartKey?.id.S) === 2) return route.abort()
    return route.fulfill({ json: { Items, LastEvaluatedKey: Items.at(-1) } })
  })
  t.teardown(() => user.page.unrouteAll())
  await open('endless')
  await user.sees(/^50,000 items ·/)
  await user.press('Load more')
  await user.sees('The server did not answer')
  await user.press('Try again')
  await user.sees(/^100,000 items ·.*The grid holds up to/)
  t.deepEqual(starts, [undefined, '49999', '49999'])
  t.is(await user.page.getByRole('button', { name: 'Load more' }).or(user.page.getByRole('alert')).count(), 0)
})

/** Uses the console in Chromium, against an open embedded server and a cluster that requires keys. */

import { mkdir, readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import type { Request } from 'playwright-core'
import { until } from '../../scripts/harness/wait.ts'
import { DataFiles } from '../../server/services/backup/exports/export-files.ts'
import { numbers, search, vectorIndex } from '../api/vectors.ts'
import { PHONE, textOf } from '../console/browser.ts'
import { ADMIN, createTable, db, type Item, node, note, open, scenario, stored, temp, user } from '../console/setup.ts'
import { clientOf } from '../helpers/clients.ts'
import { makeCluster } from '../helpers/in-process-cluster.ts'
import { Receiver } from '../helpers/receiver.ts'

const READER = { accessKeyId: 'READERKEY', secretAccessKey: 'the-secret-of-the-reader' }
const TEAM = { accessKeyId: 'TEAMKEY', secretAccessKey: 'the-secret-of-the-team' }
const TEAM_ACCOUNT = '222222222222'
const DIGITS = '12345678901234567890123456789012345678'
const MARKUP = '<img src=x onerror=alert(1)>'

scenario('a new user creates a table, and creates, sees and changes an item', async t => {
  await user.page.goto(node.endpoint)
  await user.sees('No tables yet')
  const size = await user.page.evaluate<number>(
    'performance.getEntries().reduce((sum, entry) => sum + (entry.transferSize ?? 0), 0)',
  )
  t.log(`The first view transfers ${size} bytes.`)
  t.true(size > 10_000 && size < 100_000)

  await user.press('Create table')
  await user.fill({ 'Table name': 'notes' })
  t.deepEqual(await user.barriers(), [])
  await user.confirm('Create')
  await user.press('Create item')
  await user.sees('Add attribute')
  await user.page.keyboard.type('a')
  await user.press('Add attribute')
  await user.fill({ 'Name of new attribute': 'text', 'Value of text': 'hello' })
  await user.confirm('Save')
  await user.sees('hello')
  await user.press('Edit a')
  await user.fill({ 'Value of text': 'goodbye' })
  await user.confirm('Save')
  await user.sees('goodbye')
  t.deepEqual(await stored('notes', 'a'), note('a', 'goodbye'))
  t.is(await user.page.locator(':focus').getAttribute('aria-label'), 'Edit a')
})

scenario('every type is shown as text and survives an edit, a copy, a download and an upload', async t => {
  const bytes = new Uint8Array([0, 255, 7])
  const item: Item = {
    ...note('a', MARKUP),
    big: { N: DIGITS },
    'a.b c': { M: { list: { L: [{ NULL: true }, { BOOL: false }, { B: bytes }, { S: '' }, { S: ' x\r\n' }] } } },
    sets: { L: [{ NS: [DIGITS] }, { SS: ['é😀'] }, { BS: [bytes] }] },
  }
  await createTable('types', [item])
  await createTable('uploaded', [note('a', 'kept')])
  await open('types')
  await user.sees(MARKUP, DIGITS)
  t.deepEqual(await user.barriers(), [])
  await user.press('Edit a')
  await user.fill({ 'Value of big': `-${DIGITS}` })
  t.deepEqual(await user.barriers(), [])
  await user.press('JSON', 'Form')
  await user.confirm('Save')
  await user.sees(`-${DIGITS}`)
  await user.press('Edit a', 'Duplicate', 'Save')
  await user.sees('already exists')
  await user.fill({ 'Value of id': 'b' })
  await user.page.keyboard.press('Enter')
  await user.sees(/^2 items/)

  await open('types', 'transfer')
  const [download] = await Promise.all([user.page.waitForEvent('download'), user.press('Download')])
  await open('uploaded', 'transfer')
  const upload = (buffer: Buffer) =>
    user.field('File').setInputFiles({ name: 'items.jsonl', mimeType: 'text/plain', buffer })
  const file = await readFile(await download.path())
  await upload(Buffer.from(`${file}{"Item":{"text":"c"}}`))
  await user.sees('Line 3')
  await user.confirm('Cancel')
  await upload(file)
  await user.press('Upload')
  await user.sees('1 item written, 1 skipped')
  await user.confirm('Done')
  t.deepEqual(await stored('uploaded', 'a'), note('a', 'kept'))
  t.deepEqual(await stored('uploaded', 'b'), { ...item, id: { S: 'b' }, big: { N: `-${DIGITS}` } })
})

scenario('a concurrent change stops a save and a delete, and can be merged', async t => {
  const TableName = 'conflicts'
  await createTable(TableName, [{ ...note('a', 'first'), stock: { N: '5' } }])
  await open(TableName)
  await user.press('Edit a')
  await user.fill({ 'Value of text': 'mine' })
  const theirs = { ...note('a', 'first'), stock: { N: '4' } }
  await db.putItem({ TableName, Item: theirs })
  await user.press('Save')
  await user.sees('changed after you opened it', 'stock: 5 → 4')
  t.deepEqual(await stored(TableName, 'a'), theirs)
  await user.press('Merge my edits and review')
  await user.confirm('Save')
  t.deepEqual(await stored(TableName, 'a'), { ...theirs, text: { S: 'mine' } })

  await user.press('Edit a', 'Delete')
  // No condition expression could cover this many attributes.
  const many = Object.fromEntries(Array.from({ length: 600 }, (_, i) => [`added${i}`, { N: `${i}` }]))
  await db.putItem({ TableName, Item: { ...(await stored(TableName, 'a')), ...many } })
  await user.press('Delete permanently', 'Discard my edits', 'Delete')
  t.truthy(await stored(TableName, 'a'))
  await user.confirm('Delete permanently')
  t.is(await stored(TableName, 'a'), undefined)
})

scenario('items are browsed by filter, new index and PartiQL', async t => {
  await createTable(
    'browse',
    Array.from({ length: 29 }, (_, i) => ({ ...note(`k${i}`, i % 2 ? 'odd' : 'even'), rank: { N: `${i}` } })),
  )
  await open('browse', 'indexes')
  await user.press('Create index')
  await user.fill({ 'Index name': 'byText', 'Partition key': 'text', 'Sort key': 'rank' })
  await user.choose({ 'Sort key type': 'Number' })
  await user.confirm('Create')
  await user.page.getByRole('row', { name: /byText Active/ }).waitFor()

  await open('browse')
  await user.sees(/^29 items/)
  await user.press('Query')
  await user.choose({ Source: 'Index byText', Condition: 'between' })
  await user.fill({ 'text (partition key)': 'odd', 'rank (sort key, optional)': '8', 'Upper bound': '13' })
  await user.press('Add filter')
  await user.fill({ Attribute: 'id', Value: 'k1' })
  await user.choose({ Condition: 'begins with' })
  await user.press('Run')
  await user.sees('2 items of 3 read', 'k11', 'k13')
  await user.press('Show code')
  t.is((await db.query(JSON.parse(await textOf(user.field('Code'))))).Count, 2)
  await user.confirm('Close')

  await user.press('PartiQL')
  await user.fill({ Statement: `SELECT * FROM browse WHERE id = 'k7'` })
  await user.press('Run')
  await user.sees(/^1 item/)
  await user.fill({ Statement: `UPDATE browse SET "rank" = "rank" + 100 WHERE id = 'k7'` })
  await user.press('Run')
  await user.sees(/^107$/)
})

scenario('a table is restored from a backup and to a time on the timeline', async t => {
  const TableName = 'ledger'
  const latest = async () =>
    Number(
      (await db.describeContinuousBackups({ TableName })).ContinuousBackupsDescription!.PointInTimeRecoveryDescription!
        .LatestRestorableDateTime,
    )
  await createTable(TableName, [note('a', 'before')])
  await open(TableName, 'backups')
  await user.press('Create backup')
  await user.fill({ 'Backup name': 'nightly' })
  await user.confirm('Create')
  await user.press('Turn on recovery')
  await user.confirm('Save')
  await user.sees('Available', 'Restore to this time')
  const before = await latest()
  await until(async () => Date.now() > before + 1000)
  await db.putItem({ TableName, Item: note('a', 'after') })
  const after = Date.now()
  await until(async () => (await latest()) > after)
  await user.press('Refresh')
  await until(async () => Number(await user.field('Timeline').inputValue()) * 1000 > after)
  t.deepEqual(await user.barriers(), [])
  await user.field('Timeline').press('Home')
  await user.press('Restore to this time')
  await user.confirm('Restore')
  await user.sees(/^before$/)
  t.deepEqual(await stored('ledger-restored', 'a'), note('a', 'before'))

  await user.open(node.endpoint, 'backups')
  await user.press('Restore nightly')
  await user.fill({ 'Name of the new table': 'from-backup' })
  await user.confirm('Restore')
  await user.sees('from-backup', /^before$/)
})

scenario('a table is imported from a bucket, changed and deleted', async t => {
  await mkdir(join(temp.path, 'bucket'))
  await writeFile(join(temp.path, 'bucket', 'items.csv'), 'id;text\na;imported\n')
  await user.open(node.endpoint, 'imports')
  await user.press('Import from a bucket')
  await user.fill({ Bucket: 'bucket', 'Name of the new table': 'imported' })
  await user.choose({ Format: 'CSV', Delimiter: 'Semicolon' })
  await user.confirm('Import')
  await user.sees('Completed')
  t.deepEqual(await stored('imported', 'a'), note('a', 'imported'))

  await open('imported', 'settings')
  await user.press('Change time to live')
  await user.fill({ Attribute: 'expires' })
  await user.confirm('Turn on')
  await user.press('Change capacity')
  await user.choose({ 'Capacity mode': 'Provisioned' })
  await user.fill({ 'Read units': '7', 'Write units': '3' })
  await user.press('Edit as JSON')
  await user.fill({ Request: (await textOf(user.field('Request'))).replace('7', '8') })
  await user.confirm('Save')
  await user.sees('On, by expires', 'Provisioned, 8 read and 3 write', /^Active$/)
  await user.press('Delete table')
  await user.fill({ 'Type imported to confirm': 'imported' })
  await user.confirm('Delete')
  await until(async () => !(await db.listTables()).TableNames!.includes('imported'))
})

scenario('an export to a bucket shows its progress', async t => {
  const TableName = 'exported'
  const resumed = Promise.withResolvers<void>()
  const { end } = DataFiles.prototype
  DataFiles.prototype.end = async function () {
    await resumed.promise
    return end.call(this)
  }
  t.teardown(() => {
    DataFiles.prototype.end = end
    resumed.resolve()
  })
  await mkdir(join(temp.path, 'exports'))
  await createTable(
    TableName,
    ['a', 'b', 'c', 'd'].map(id => note(id, 'text')),
  )
  await until(async () => (await db.describeTable({ TableName })).Table!.ItemCount === 4)
  await db.updateContinuousBackups({
    TableName,
    PointInTimeRecoverySpecification: { PointInTimeRecoveryEnabled: true },
  })
  await open(TableName, 'backups')
  await user.sees('Restore to this time')
  await open(TableName, 'transfer')
  await user.press('Export to a bucket')
  await user.fill({ Bucket: 'exports' })
  await user.confirm('Export')
  await user.page.getByRole('row', { name: /In progress.* 4$/ }).waitFor()
  t.is(await user.field('In progress').getAttribute('value'), '1')
  const { ExportArn } = (await db.listExports()).ExportSummaries![0]!
  t.is((await db.describeExport({ ExportArn })).ExportDescription!.ItemCount, undefined)
  resumed.resolve()
  await user.page.getByRole('row', { name: /Completed.* 4$/ }).waitFor()
})

scenario('the live view shows changes, and a trigger shows its lag and error', async t => {
  const receiver = await Receiver.start(() => ({ status: 500 }))
  t.teardown(() => receiver.close())
  await createTable('events', [note('a', 'old')])
  await open('events', 'stream')
  await user.press('Turn on the stream')
  await user.confirm('Turn on')
  await user.sees('Waiting for changes', /^Active$/)
  await db.putItem({ TableName: 'events', Item: note('a', 'new') })
  await user.sees('text: "old" → "new"')

  await open('events', 'triggers')
  await user.press('Create trigger')
  await user.fill({ Target: receiver.url })
  await user.choose({ 'Start from': 'Oldest record' })
  await user.confirm('Create')
  await user.page.getByRole('row', { name: /Failing [1-9]\d* s .*status 500/ }).waitFor()
  await user.press('Delete trigger')
  await user.confirm('Delete')
  await user.sees('no triggers')
})

scenario('on a phone in the dark theme: keys, policies, accounts, and a cluster that loses a node', async t => {
  const credentials = join(temp.path, 'credentials.json')
  const policy = {
    Version: '2012-10-17',
    Statement: [
      {
        Effect: 'Allow',
        Action: ['dynamodb:List*', 'dynamodb:Describe*', 'dynamodb:Scan', 'dynamodb:GetItem'],
        Resource: '*',
      },
    ],
  }
  const accessKeys = [
    { ...ADMIN, administrator: true },
    { ...TEAM, account: TEAM_ACCOUNT },
    { ...READER, account: TEAM_ACCOUNT, policy },
  ]
  await writeFile(credentials, JSON.stringify({ accessKeys }))
  const world = makeCluster()
  t.teardown(() => world.close())
  const nodes = await Promise.all(['one', 'two', 'three'].map(name => world.storage(name)))
  const { endpoint } = await world.server({ credentials, console: 'on' })
  const otherServer = clientOf((await world.server({ credentials })).endpoint, { credentials: { ...TEAM } })
  await createTable('orders', [note('a', 'open')], otherServer)

  await user.page.setViewportSize(PHONE)
  await user.open(endpoint, 'tables/orders')
  await user.choose({ Theme: 'Dark theme' })
  await user.signIn({ ...READER, secretAccessKey: 'wrong' })
  await user.sees('Wrong key or secret')
  t.deepEqual(await user.barriers(), [])
  await user.signIn(READER)
  await user.press('Edit a')
  await user.fill({ 'Value of text': 'paid' })
  await user.press('Save')
  await user.sees('AccessDeniedException')
  t.deepEqual(await user.barriers(), [])
  await user.answers('accept', () => user.confirm('Cancel'))
  await user.press('Menu')
  t.is(await user.page.getByRole('link', { name: 'Cluster' }).count(), 0)
  t.false(
    JSON.stringify([await user.page.evaluate('[{ ...localStorage }, document.cookie]'), user.page.url()]).includes(
      READER.secretAccessKey,
    ),
  )
  await user.press('Sign out')
  await user.signIn(ADMIN)
  await user.sees('This table does not exist')
  await user.press('Menu', 'Switch account')
  await user.fill({ 'Account ID': TEAM_ACCOUNT })
  await user.confirm('Switch')

  await user.open(endpoint, 'tables/orders/monitoring')
  // Only the other server has seen a successful write.
  await user
    .card('Write latency')
    .getByText(/p99 \d/)
    .waitFor()
  await user.sees('Total of 2 API servers')
  t.deepEqual(await user.barriers(), [])

  await user.open(endpoint, 'cluster')
  await user.sees('Healthy:', 'The fair queue has reported no requests')
  const leader = await textOf(user.page.locator('.node:has(.leader) strong').first())
  await nodes[['one', 'two', 'three'].indexOf(leader)]!.close()
  await user.sees('Degraded: all requests are served', /^DOWN/, '2 of 3')
  t.deepEqual(await user.barriers(), [])
  await user.open(endpoint, 'tables/orders')
  await user.press('Edit a')
  await user.fill({ 'Value of text': 'paid' })
  await user.confirm('Save')
  await user.sees('paid')
  await user.open(endpoint, 'audit')
  await until(
    async () => (await user.page.getByRole('row', { name: /Denied UpdateItem/ }).count()) || user.press('Refresh'),
  )
})

/** This scenario is the last one, because it replaces the page's clock. */
scenario('an idle page sends no requests, and a live view pauses when nobody uses it', async t => {
  await createTable('idle', [note('a', 'quiet')])
  await user.page.clock.install()
  async function requestsInAMinute(): Promise<string[]> {
    const urls: string[] = []
    const record = (request: Request) => urls.push(new URL(request.url()).pathname)
    await user.page.evaluate('fetch("/readyz").then(() => {})')
    user.page.on('request', record)
    await user.page.clock.fastForward(60_000)
    await Promise.all([user.page.waitForResponse('**/healthz'), user.page.evaluate('void fetch("/healthz")')])
    user.page.off('request', record)
    return urls.filter(url => !/^\/(healthz|readyz)$|\.svg$/.test(url))
  }
  await user.page.goto('about:blank')
  await open('idle')
  await user.sees('quiet')
  t.deepEqual(await requestsInAMinute(), [])
  await user.open(node.endpoint, 'cluster')
  await user.sees('Zones and nodes', /^Live$/)
  await user.page.clock.fastForward('10:01')
  await user.sees('Paused')
  t.deepEqual(await requestsInAMinute(), [])
  await Promise.all([user.page.waitForRequest('**/admin/cluster'), user.page.keyboard.press('Shift')])
})

scenario('the items nearest to a chosen one are listed with their distances', async t => {
  const TableName = 'places'
  await db.createTable({
    TableName,
    BillingMode: 'PAY_PER_REQUEST',
    KeySchema: [{ AttributeName: 'id', KeyType: 'HASH' }],
    AttributeDefinitions: [{ AttributeName: 'id', AttributeType: 'S' }],
    VectorIndexes: [vectorIndex({ Dimensions: 1, DistanceFunction: 'EUCLIDEAN' })],
  })
  await until(async () => (await db.describeTable({ TableName })).Table!.TableStatus === 'ACTIVE')
  for (const [id, place] of Object.entries({ far: 9, home: 1, near: 3 }))
    await db.putItem({ TableName, Item: { id: { S: id }, v: { L: numbers([place]) } } })
  await until(async () => (await search(db, TableName, [0])).SearchResults!.length === 3)
  await open(TableName)
  await user.page.route(`${node.endpoint}/`, async route => {
    if (!route.request().headers()['x-amz-target']?.endsWith('SearchVectors')) return route.continue()
    const response = await route.fetch()
    await route.fulfill({ json: { ...(await response.json()), CutShort: true } })
  })
  await user.press('Edit home', 'Find nearest')
  await user.sees('The search reached its time limit')
  await user.page.unroute(`${node.endpoint}/`)
  await user.sees('8.000')
  t.is(
    (await user.field('Nearest in nearest').locator('td').allTextContents()).join(),
    'Open,2.000,near,Open,8.000,far',
  )
  await user.press('Close', 'Find nearest', 'Open far')
  await user.sees('Edit item')
  t.is(await user.field('Value of id').inputValue(), 'far')
  await user.confirm('Cancel')
  await open(TableName, 'indexes')
  await user.sees('Vector indexes', 'Euclidean')
})

scenario('a vector is folded and last in the editor, and its index is created and deleted', async t => {
  const embedding = { L: numbers(Array.from({ length: 384 }, (_, i) => i)) }
  await createTable('embedded', [{ ...note('a', 'old'), embedding }])
  await open('embedded')
  await user.press('Edit a')
  await user.sees('Show 384 elements')
  t.is(await user.page.locator('.attribute').count(), 3)
  t.is(await user.page.locator('.attribute input').last().inputValue(), 'embedding')
  await user.press('Show 384 elements')
  await user.fill({ 'Value of text': 'new', 'Value of embedding[1]': 'x' })
  await user.press('Hide 384 elements', 'Save')
  await user.fill({ 'Value of embedding[1]': '1' })
  await user.confirm('Save')
  t.deepEqual(await stored('embedded', 'a'), { ...note('a', 'new'), embedding })

  await open('embedded', 'indexes')
  await user.press('Create vector index')
  await user.fill({
    'Index name': 'similar',
    'Vector attribute': 'embedding',
    Dimensions: '384',
    'Filter attribute': 'text',
  })
  await user.confirm('Create')
  await user.page.getByRole('row', { name: /similar Active embedding Cosine text 384/ }).waitFor()
  await user.press('Delete similar')
  await user.confirm('Delete')
  await user.sees('This table has no vector indexes.')
})

scenario('a filtered path gets a column that can be sorted', async t => {
  const ratings = Object.entries({ a: '9', b: '10', c: '8.7', d: '2' })
  await createTable(
    'movies',
    ratings.map(([id, N]) => ({ id: { S: id }, info: { M: { rating: { N } } } })),
  )
  const statement = 'SELECT * FROM movies WHERE "info".rating >= 8.6'
  const filter = { filter1: 'info.rating', 'filter1.type': 'N', 'filter1.is': '>=', 'filter1.value': '8.6' }
  for (const search of [filter, { mode: 'PartiQL', statement }]) {
    await open('movies', 'settings')
    await open('movies', 'items', String(new URLSearchParams(search)))
    await user.page.getByRole('columnheader', { name: 'info.rating' }).click()
    await user.page.locator('[aria-sort]').waitFor()
    t.deepEqual(await user.page.locator('td[aria-colindex="4"]').allTextContents(), ['8.7', '9', '10'])
  }
})

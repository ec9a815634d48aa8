/** Charts, triggers and the stream view. */
import { Receiver } from '../../helpers/receiver.ts'
import { textOf } from '../browser.ts'
import { createTable, db, note, open, scenario, user } from '../setup.ts'
import { extraOrder, fillOrders, ORDERS, order } from './orders.ts'

scenario('charts show what happened before they were opened, also after a change of tabs and a reload', async t => {
  await fillOrders()
  await createTable('charted', [note('a', 'first')])
  for (let i = 0; i < 3; i++)
    await t.throwsAsync(
      db.putItem({ TableName: 'charted', Item: note('a', 'again'), ConditionExpression: 'attribute_not_exists(id)' }),
    )
  await t.throwsAsync(db.getItem({ TableName: 'charted', Key: order(0) }))
  async function seesHistory(): Promise<void> {
    await user.card('Errors').getByText('Condition 3').waitFor()
    await user.card('Errors').getByText('Client 1').waitFor()
    await user
      .card('Write latency')
      .getByText(/p99 \d/)
      .waitFor()
  }
  await db.scan({
    TableName: 'charted',
    FilterExpression: '#n = :v',
    ExpressionAttributeNames: { '#n': '<b>name</b>' },
    ExpressionAttributeValues: { ':v': { S: 'secret' } },
  })
  await open('charted', 'monitoring')
  await seesHistory()
  await user.page
    .getByRole('region', { name: 'Most expensive requests' })
    .getByText('filter: <b>name</b> = :v')
    .waitFor()
  t.deepEqual(await user.barriers(), [])
  await user.press('Last 5 minutes')
  await user.page.getByRole('link', { name: 'Indexes' }).click()
  await user.page.getByRole('link', { name: 'Monitoring' }).click()
  await seesHistory()
  await user.page.reload()
  await user.sees('Errors per 5 seconds')
  await seesHistory()
  await open(ORDERS, 'monitoring')
  await user
    .card('Write latency')
    .getByText(/p99 \d/)
    .waitFor()
  await user.card('Errors').getByText('Server 0').waitFor()
})

scenario('a chart has room for a time label at its right edge', async t => {
  await open(ORDERS, 'monitoring')
  await user.press('Last 5 minutes')
  await user.sees('Errors per 5 seconds')
  await user.page.locator('.u-over').first().waitFor()
  const spare = await user.page.evaluate<number>(`{
    const [canvas, plot] = ['.chart canvas', '.chart .u-over'].map(selector => document.querySelector(selector))
    const { width } = canvas.getContext('2d').measureText('00:00:00')
    canvas.getBoundingClientRect().right - plot.getBoundingClientRect().right - width / 2
  }`)
  t.true(spare >= 0, `${spare} pixels`)
})

scenario('an open page shows when a trigger has run, when it fails and when it recovers', async t => {
  const receiver = await Receiver.start()
  t.teardown(() => receiver.close())
  const { put } = await extraOrder(t)
  await open(ORDERS, 'triggers')
  await user.press('Create trigger')
  await user.fill({ Target: receiver.url })
  await user.confirm('Create')
  const seesRow = (name: RegExp) => user.page.getByRole('row', { name }).waitFor()
  await seesRow(/Enabled .* No records processed/)
  await put(note('a', 'delivered'))
  await seesRow(/Enabled .* OK/)
  receiver.answer = () => ({ status: 500 })
  await put(note('a', 'refused'))
  await seesRow(/Failing .*status 500/)
  t.is(await textOf(user.page.locator('tbody .badge.bad')), 'Failing')
  t.deepEqual(await user.barriers(), [])
  receiver.answer = () => ({})
  await seesRow(/Enabled .* OK/)
  await user.press('Delete trigger')
  await user.confirm('Delete')
})

scenario('the stream view marks only the field of a map that has changed', async t => {
  const { put } = await extraOrder(t)
  await put(order(0))
  await open(ORDERS, 'stream')
  await user.choose({ From: 'Now' })
  await user.sees('Waiting for changes')
  const address = { M: { city: { S: 'Bern' }, zip: { N: '1000' } } }
  await put({ ...order(0), address })
  await user.sees('address.city: "Turin" → "Bern"')
  t.deepEqual(await user.page.locator('del').allTextContents(), ['"Turin"'])
  t.deepEqual(await user.barriers(), [])
})

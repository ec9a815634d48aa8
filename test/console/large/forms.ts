/** Forms ask for what is missing, and propose what fits the table. */
import { createTable, db, node, note, open, scenario, user } from '../setup.ts'
import { fillOrders, ORDERS } from './orders.ts'

scenario('a query asks for its lower bound, and a download proposes the whole result', async t => {
  await fillOrders()
  await open(ORDERS)
  await user.sees(/^100 items/)
  await user.press('Download')
  t.is(await user.field('Items').inputValue(), 'all')
  await user.confirm('Cancel')
  await user.press('Query')
  await user.choose({ Condition: 'between' })
  await user.fill({ 'customer (partition key)': 'customer-7', 'Upper bound': 'order-2' })
  await user.press('Run')
  t.is(await user.field('id (sort key, optional)').and(user.page.locator(':invalid:focus')).count(), 1)
  await user.press('Scan', 'Run')
})

scenario('a new index gets the type of the items, and names lose the spaces around them', async t => {
  const TableName = 'proposed'
  await createTable(TableName, [{ ...note('a', 'first'), rank: { N: '1' } }])
  await open(TableName, 'indexes')
  await user.press('Create index')
  await user.fill({ 'Index name': 'byRank', 'Partition key': 'rank ' })
  await user.field('Partition key type').locator('option:checked', { hasText: 'Number' }).waitFor({ state: 'attached' })
  await user.choose({ 'Partition key type': 'String' })
  await user.sees('Some items have the type Number')
  await user.choose({ 'Partition key type': 'Number' })
  await user.confirm('Create')
  const { AttributeDefinitions } = (await db.describeTable({ TableName })).Table!
  t.deepEqual(
    AttributeDefinitions!.find(each => each.AttributeName !== 'id'),
    { AttributeName: 'rank', AttributeType: 'N' },
  )
  await user.page.getByRole('row', { name: /byRank Active/ }).waitFor()

  await open(TableName, 'settings')
  await user.press('Change time to live')
  await user.fill({ Attribute: 'expires ' })
  await user.confirm('Turn on')
  t.is((await db.describeTimeToLive({ TableName })).TimeToLiveDescription!.AttributeName, 'expires')

  await open(TableName)
  await user.press('Create item', 'Add attribute')
  await user.fill({ 'Value of id': 'b ', 'Name of new attribute': 'expires ' })
  await user.sees('The key begins or ends with a space', 'The name begins or ends with a space')
  await user.answers('accept', () => user.confirm('Cancel'))
})

scenario('unchanged settings are saved without an error, and an existing name keeps its space', async t => {
  const TableName = 'unchanged'
  await createTable(TableName)
  await db.updateTimeToLive({ TableName, TimeToLiveSpecification: { Enabled: true, AttributeName: 'expires ' } })
  await open(TableName, 'settings')
  await user.sees('On, by "expires "')
  const saveUnchanged = (setting: string) => user.press(`Change ${setting}`).then(() => user.confirm('Save'))
  for (const setting of ['capacity', 'encryption key', 'table class']) await saveUnchanged(setting)
  await user.press('Change capacity')
  await user.choose({ 'Capacity mode': 'Provisioned' })
  await user.fill({ 'Read units': '7', 'Write units': '3' })
  await user.confirm('Save')
  await user.sees('Provisioned, 7 read and 3 write', /^Active$/)
  await saveUnchanged('capacity')
  await user.press('Change time to live', 'Edit as JSON')
  await user.sees('"expires "')
  t.regex((await user.field('Request').textContent())!, /"Enabled": false/)
  await user.confirm('Cancel')
})

scenario('the cluster page tells a deleted table from one that is being deleted', async t => {
  const TableName = 'only-stream'
  await createTable(TableName, [], db, { StreamSpecification: { StreamEnabled: true, StreamViewType: 'KEYS_ONLY' } })
  await db.deleteTable({ TableName })
  await user.open(node.endpoint, 'cluster')
  await user.page.getByRole('row', { name: /only-stream Deleted\. Its stream stays/ }).waitFor()
  t.false((await db.listTables()).TableNames!.includes(TableName))
})

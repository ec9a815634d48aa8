/** Previews, confirms, undoes and cancels a revert in the console. */
import { until } from '../../scripts/harness/wait.ts'
import { PHONE, textOf } from './browser.ts'
import { createTable, db, type Item, note, open, scenario, stored, user } from './setup.ts'

const MARKUP = '<img src=x onerror=alert(1)>'

/** Returns a time between the writes before and after it. */
async function mark(): Promise<string> {
  const time = Date.now() + 20
  await until(async () => Date.now() > time + 20)
  return new Date(time).toISOString()
}

/** Creates a table with a history, and returns a time in that. */
async function createWithHistory(TableName: string, items: Item[]): Promise<string> {
  await createTable(TableName, items)
  const PointInTimeRecoverySpecification = { PointInTimeRecoveryEnabled: true }
  await db.updateContinuousBackups({ TableName, PointInTimeRecoverySpecification })
  await until(async () => {
    const { ContinuousBackupsDescription: backups } = await db.describeContinuousBackups({ TableName })
    return backups!.PointInTimeRecoveryDescription!.EarliestRestorableDateTime !== undefined
  })
  return mark()
}

async function rowsOf(label: string): Promise<string[]> {
  const rows = user.page.getByRole('region', { name: label, exact: true }).locator('tbody tr')
  await rows.first().waitFor()
  return (await rows.allInnerTexts()).map(text => text.replace(/\s+/g, ' ').trim())
}

scenario('a revert is previewed, confirmed, reported and undone', async t => {
  const TableName = 'orders'
  const put = (id: string, text: string) => db.putItem({ TableName, Item: note(id, text) })
  const ids = ['changed', MARKUP, 'deleted', 'inserted', 'after']
  const texts = () => Promise.all(ids.map(async id => (await stored(TableName, id))?.text?.S))
  const from = await createWithHistory(TableName, [
    note('changed', 'good'),
    note(MARKUP, 'good'),
    note('deleted', 'good'),
  ])
  for (const id of ['changed', MARKUP, 'inserted']) await put(id, MARKUP)
  await db.deleteItem({ TableName, Key: { id: { S: 'deleted' } } })
  await mark()

  await open(TableName, 'revert')
  await user.sees(/Times are in Asia\/(Kolkata|Calcutta)/, 'There are no recent reverts.')
  await user.fill({ From: '14:02' })
  await user.press('Preview')
  await user.sees('From: Enter a time such as')
  await user.fill({ From: '2020-01-01 00:00' })
  await user.press('Preview')
  await user.sees('InvalidRestoreTimeException')
  t.deepEqual(await user.barriers(), [])
  await user.fill({ From: from })
  await user.press('Preview')
  await user.sees('Triggers will fire', /The period is .* \+05:30 to .* \+05:30/)
  t.deepEqual(await rowsOf('Changed items'), [
    'Inserted 1 Deletes them',
    'Modified 2 Puts back their earlier state',
    'Deleted 1 Creates them again',
  ])
  t.true((await rowsOf('Samples')).includes(`${MARKUP} Modified text: "good" → "${MARKUP}"`))
  t.deepEqual(await user.barriers(), [])

  // The period was left open, but these writes come after the preview.
  for (const id of [MARKUP, 'after']) await put(id, 'later')
  await user.press('Revert 4 items')
  await user.confirm('Cancel')
  const damaged = [MARKUP, 'later', undefined, MARKUP, 'later']
  t.deepEqual(await texts(), damaged)
  await user.press('Revert 4 items')
  await user.confirm('Revert')
  await user.sees('The revert is incomplete. It skipped 1 of 4 items.')
  t.deepEqual(await texts(), ['good', 'later', 'good', undefined, 'later'])

  await user.page.reload()
  t.is((await rowsOf('Results'))[0], 'Reverted 3')
  t.regex((await rowsOf('Skipped items')).join('\n'), /^<img src=x onerror=alert\(1\)> Modified Conflict .+$/)
  t.is(await user.page.locator('main img').count(), 0)
  await user.page.setViewportSize(PHONE)
  t.deepEqual(await user.barriers(), [])

  await user.press('Undo this revert')
  t.regex(await user.field('To').inputValue(), / \+05:30$/)
  t.regex((await rowsOf('Recent reverts')).join('\n'), /^.* Revert Incomplete .*\n.* Preview Completed .*$/)
  await user.press('Preview', 'Revert 3 items')
  await user.confirm('Revert')
  await user.sees('The revert is complete.')
  t.deepEqual(await texts(), damaged)
})

scenario('a filtered revert shows its progress, and is cancelled', async t => {
  const TableName = 'carts'
  const From = await createWithHistory(TableName, [])
  for (let batch = 0; batch < 12; batch++) {
    const items = Array.from({ length: 25 }, (_, i) => note(`${batch}-${i}`, i === 0 ? 'good' : 'bad'))
    await db.batchWriteItem({ RequestItems: { [TableName]: items.map(Item => ({ PutRequest: { Item } })) } })
  }
  const To = await mark()
  await open(TableName, 'revert')
  await user.fill({ From, To, 'Filter expression': '#t = :t', 'Most write units per second': '1' })
  await user.fill({ 'Names in the filter': '{"#t": "text"}', 'Values in the filter': '{":t": {"S": "bad"}}' })
  await user.press('Preview', 'Change the selection')
  await user.choose({ 'Items with later writes': 'Overwrite them' })
  await user.press('Preview', 'Revert 288 items')
  await user.sees('their later writes are lost')
  await user.confirm('Revert')
  await user.sees(/Processed \d+ of 288 items/)
  await user.press('Cancel the revert')
  await user.sees('Cancelled')
  const verdict = await textOf(user.page.getByText('The revert is incomplete.'))
  const processed = Number(/stopped after (\d+) item/.exec(verdict)![1])
  t.true(processed < 288)
  t.is((await db.scan({ TableName, Select: 'COUNT', ConsistentRead: true })).Count, 300 - processed)
})

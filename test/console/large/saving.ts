/** Saving an item while others write it, and over a slow or broken connection. */
import type { ExecutionContext } from 'ava'
import type { Route } from 'playwright-core'
import { createTable, db, node, note, open, scenario, stored, user } from '../setup.ts'

/** Lets `handle` decide the fate of the page's next write. */
async function onNextWrite(t: ExecutionContext, handle: (route: Route) => Promise<unknown>): Promise<void> {
  let isDue = true
  await user.page.route(`${node.endpoint}/`, route => {
    if (!isDue || !/(Put|Update)Item$/.test(route.request().headers()['x-amz-target']!)) return route.continue()
    isDue = false
    return handle(route)
  })
  t.teardown(() => user.page.unrouteAll({ behavior: 'ignoreErrors' }))
}

scenario('a merge keeps both edits of a map, and shows a real conflict', async t => {
  const TableName = 'merged'
  const item = (city: string, zip: string, text: string) => ({
    ...note('a', text),
    address: { M: { city: { S: city }, zip: { S: zip } } },
  })
  await createTable(TableName, [item('Rome', '1', 'first')])
  await open(TableName)
  await user.press('Edit a')
  await user.fill({ 'Value of address.zip': '2', 'Value of text': 'mine' })
  await db.putItem({ TableName, Item: item('Bern', '1', 'theirs') })
  await user.press('Save', 'Merge my edits and review')
  await user.sees('You both changed these values')
  t.deepEqual(await user.page.locator('.changes li').allTextContents(), ['text: "theirs" → "mine"'])
  await user.confirm('Save')
  t.deepEqual(await stored(TableName, 'a'), item('Bern', '2', 'mine'))
})

scenario('a save whose answer was lost can be repeated', async t => {
  await createTable('repeated-save', [note('a', 'first')])
  await open('repeated-save')
  const loseAnswer = () => onNextWrite(t, route => route.fetch().then(() => route.abort()))
  for (const [button, fields] of [
    ['Edit a', { 'Value of text': 'second' }],
    ['Create item', { 'Value of id': 'b' }],
  ] as const) {
    await user.press(button)
    await user.fill(fields)
    await loseAnswer()
    await user.press('Save')
    await user.sees('The server did not answer')
    await user.confirm('Save')
    await user.sees('The item was saved.')
  }
  await user.page.getByText('second', { exact: true }).dblclick()
  await user.fill({ 'New value of text': 'third' })
  await loseAnswer()
  await user.press('Save')
  await user.sees('The server did not answer')
  await user.press('Save')
  await user.field('New value of text').waitFor({ state: 'detached' })
  t.deepEqual(await stored('repeated-save', 'a'), note('a', 'third'))
})

scenario('the editor reports a save only of what it has saved', async t => {
  const TableName = 'truthful'
  await createTable(TableName, [note('a', 'first'), note('b', 'first')])
  await open(TableName)
  await user.press('Edit b')
  await user.sees('Add attribute')
  await db.deleteItem({ TableName, Key: { id: { S: 'b' } } })
  await user.press('Save')
  await user.sees('This item was deleted')
  await user.confirm('Cancel')
  await user.press('Edit a')
  await user.confirm('Save')
  await user.sees('There were no changes to save.')

  await user.press('Edit a')
  await user.fill({ 'Value of text': 'second' })
  await onNextWrite(t, route => user.fill({ 'Value of text': 'third' }).then(() => route.continue()))
  await user.press('Save')
  await user.sees('saved without what you typed meanwhile')
  t.deepEqual(await stored(TableName, 'a'), note('a', 'second'))
  await user.confirm('Save')
  t.deepEqual(await stored(TableName, 'a'), note('a', 'third'))
})

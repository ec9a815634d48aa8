/** The view of a table's stream. */
import type { StreamViewType } from '@aws-sdk/client-dynamodb'
import { clientOf, RETRYING } from '../../helpers/clients.ts'
import { startTestNode } from '../../helpers/node.ts'
import { writeInBatches } from '../sdk-batches.ts'
import { createTable, db, note, open, scenario, user } from '../setup.ts'

const streamOf = (StreamViewType: StreamViewType) => ({ StreamSpecification: { StreamEnabled: true, StreamViewType } })
const notes = (count: number) => Array.from({ length: count }, (_, i) => note(`k${i}`, 'first'))

scenario('the stream view has the changes from before it was opened, and names a single image', async t => {
  for (const [view, shown] of [
    ['NEW_IMAGE', 'New image: {"id": "a", "text": "second"}'],
    ['OLD_IMAGE', 'Old image: {"id": "a", "text": "first"}'],
  ] as const) {
    await createTable(view, [note('a', 'first'), note('a', 'second')], db, streamOf(view))
    await open(view, 'stream')
    await user.sees(shown, /^Insert$/)
    t.is(
      await user.page
        .getByRole('row', { name: /Modify/ })
        .locator('ins, del')
        .count(),
      0,
    )
  }
})

scenario('the stream view has each change of several shards once', async t => {
  const server = await startTestNode({ console: 'on', inMemory: true, partitions: 4 })
  t.teardown(() => server.close())
  const client = clientOf(server.endpoint, RETRYING)
  await createTable('sharded', notes(20), client, streamOf('KEYS_ONLY'))
  const shards = new Set<string>()
  await user.page.route(`${server.endpoint}/`, route => {
    const { ShardId } = route.request().postDataJSON()
    if (ShardId) shards.add(ShardId)
    return route.continue()
  })
  await user.open(server.endpoint, 'tables/sharded/stream')
  await user.sees(/^k19$/)
  for (const { id } of notes(20)) await client.deleteItem({ TableName: 'sharded', Key: { id: id! } })
  await user.page
    .getByRole('row', { name: /Remove/ })
    .nth(19)
    .waitFor()
  const keys = await user.page.locator('tbody button').allTextContents()
  t.deepEqual(
    keys.sort(),
    notes(20)
      .flatMap(({ id }) => [id!.S, id!.S])
      .sort(),
  )
  t.is(shards.size, 4)
  await user.page.unrouteAll({ behavior: 'ignoreErrors' })
  await user.leave()
})

scenario('the stream view does not pass old changes of a long stream off as the latest', async t => {
  const TableName = 'long-stream'
  await createTable(TableName, [], db, streamOf('KEYS_ONLY'))
  await writeInBatches(db, TableName, notes(10_001), 8)
  await open(TableName, 'stream')
  await user.sees('too many earlier ones', 'Waiting for changes')
  await db.putItem({ TableName, Item: note('new', 'first') })
  await user.sees(/^new$/)
  t.is(await user.page.locator('tbody tr').count(), 1)
})

/** The regions of a global table in the console. */
import { makeTable } from '../api/api.ts'
import { type Region, startRegions } from '../regions/regions.ts'
import { PHONE } from './browser.ts'
import { scenario, user } from './setup.ts'

scenario('a region is added, shown with its figures and its failure, and deleted', async t => {
  const { regions, isolate, close } = await startRegions(2, {
    timing: { timeoutMs: 2000 },
    node: () => ({ console: 'on' }),
  })
  t.teardown(close)
  const [east, west] = regions as [Region, Region]
  const row = (name: RegExp) => user.page.getByRole('row', { name }).waitFor()
  await user.open(east.node.endpoint, `tables/${await makeTable(east.db, { key: 'pk:S' })}/replicas`)
  await user.sees('This table has no other regions.')
  await user.press('Add region')
  await user.confirm('Add')
  await row(/eu-west-1 Active [\d,]+ ms 0 /)
  await user.sees(/^us-east-1$/, 'Region us-east-1', 'This is the table in us-east-1')

  const reconnect = isolate(west)
  await row(/eu-west-1 Failing .*did not answer/)
  await user.page.setViewportSize(PHONE)
  t.deepEqual(await user.barriers(), [])
  reconnect()
  await row(/eu-west-1 Active/)
  await user.press('Delete the table in eu-west-1')
  await user.confirm('Delete')
  await user.sees('This table has no other regions.')
  await user.leave()
})

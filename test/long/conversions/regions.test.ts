/** Two regions run version 0.3, which is taken from the git history. They are upgraded while their link is cut. */
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import test from 'ava'
import { ofCommit, VERSION_0_3 } from '../../../scripts/harness/builds.ts'
import { eventually } from '../../../scripts/harness/wait.ts'
import { makeTable } from '../../api/api.ts'
import { makeTempFolder } from '../../helpers/temp.ts'
import { changeApart, outcomeOf } from '../../regions/conflicts.ts'
import { type Region, replicate, startRegions } from '../../regions/regions.ts'

const released = await ofCommit(VERSION_0_3)
const folder = await makeTempFolder()
let { startNode: start } = await import(new URL('../server/main/embedded.ts', pathToFileURL(released.main)).href)
const { regions, isolate, restart, close } = await startRegions(2, {
  node: name => ({ start, inMemory: false, dataDir: join(folder.path, name) }),
})
test.after.always(async () => {
  await close()
  await Promise.all([folder.remove(), released.remove()])
})
const [first, second] = regions as [Region, Region]
/** Version 0.3 has numbered the changes instead of dating them, so the later region does not win. */
const AGREED = 'ACTIVE,c-S ACTIVE,v-3 ACTIVE,200,earlier'

test('upgraded regions resolve their stored conflicts, replicate again, and search their stored vectors', async t => {
  const TableName = await makeTable(first.db, { key: 'pk:S' })
  await replicate([first, second], TableName)
  const reconnect = isolate(first)
  await changeApart(first.db, second.db, TableName)
  const v = [1, 2, 3]
  await first.docs.put({ TableName, Item: { pk: 'a', v } })
  for (const region of regions) await restart(region, async () => (start = undefined))
  reconnect()

  const request = { TableName, IndexName: 'v-3', TopK: 1, SearchVector: v.map(number => ({ N: `${number}` })) }
  for (const { db } of regions) {
    t.is(await eventually(() => outcomeOf(db, TableName), AGREED), AGREED)
    await eventually(async () => (await db.searchVectors(request)).SearchResults!.map(({ Score }) => Score), [0])
  }
})

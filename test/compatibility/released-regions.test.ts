/** One region runs version 0.3, which is taken from the git history, and is then upgraded. */
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import test from 'ava'
import { ofCommit } from '../../scripts/harness/builds.ts'
import { eventually } from '../../scripts/harness/wait.ts'
import { makeTable } from '../api/api.ts'
import { makeTempFolder } from '../helpers/temp.ts'
import { changeApart, outcomeOf, RESOLVED } from '../regions/conflicts.ts'
import { NAMES, type Region, replicate, startRegions } from '../regions/regions.ts'

const released = await ofCommit('edcc1d84')
const folder = await makeTempFolder()
let { startNode: start } = await import(new URL('../server/main/embedded.ts', pathToFileURL(released.main)).href)
const { regions, isolate, restart, close } = await startRegions(2, {
  node: name => (name === NAMES[0] ? { start, inMemory: false, dataDir: join(folder.path, name) } : {}),
})
test.after.always(async () => {
  await close()
  await Promise.all([folder.remove(), released.remove()])
})
const [old, current] = regions as [Region, Region]

test('both versions agree on conflicting changes, and the upgraded one searches its stored vectors', async t => {
  const TableName = await makeTable(old.db, { key: 'pk:S' })
  await replicate([old, current], TableName)
  await replicate([current, old], await makeTable(current.db, { key: 'pk:S' }))
  const reconnect = isolate(old)
  await changeApart(old.db, current.db, TableName)
  reconnect()
  for (const { db } of regions) await eventually(() => outcomeOf(db, TableName), RESOLVED)
  await old.db.updateTable({ TableName, OnDemandThroughput: { MaxWriteRequestUnits: 5 } })
  await eventually(() => outcomeOf(current.db, TableName), RESOLVED.replace('9000', '5'))

  const v = [1, 2, 3, 4]
  const request = { TableName, IndexName: 'v-4', TopK: 1, SearchVector: v.map(number => ({ N: `${number}` })) }
  const search = async () => (await old.db.searchVectors(request)).SearchResults!.map(({ Score }) => Score)
  await current.docs.put({ TableName, Item: { pk: 'a', v } })
  await eventually(search, [0])
  await restart(old, async () => (start = undefined))
  t.deepEqual(await search(), [0])
})

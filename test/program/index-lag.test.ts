/** A single process hides the lag of global indexes, unless `--index-lag-ms` asks for it. */
import test, { type ExecutionContext } from 'ava'
import { spawnTavola } from '../../scripts/harness/process.ts'
import { untilSuccess } from '../../scripts/harness/wait.ts'
import { connect, makeTable } from '../api/api.ts'

const LAG_MS = 200

async function start(t: ExecutionContext, ...args: string[]) {
  const tavola = await spawnTavola(['--in-memory', ...args])
  t.teardown(async () => void (await tavola.kill()))
  const { db, docs } = connect(tavola.endpoint)
  const TableName = await makeTable(db, { key: 'pk:N', global: { byOwner: { key: 'owner:S' } } })
  let written = 0
  /** Returns the number of written items that the index lacks. */
  const missing = async () => written - (await docs.scan({ TableName, IndexName: 'byOwner' })).Count!
  const write = () => docs.put({ TableName, Item: { pk: ++written, owner: 'ann' } })
  return { write, missing }
}

test('by default, a read of a global index sees the write before it', async t => {
  const { write, missing } = await start(t)
  for (let round = 0; round < 5; round++) t.is(await write().then(missing), 0)
})

test('with --index-lag-ms, it misses that write, which arrives later', async t => {
  const { write, missing } = await start(t, `--index-lag-ms=${LAG_MS}`)
  // A busy machine can take longer than the lag for a read, so this is repeated.
  t.true(await untilSuccess(async () => (await write().then(missing)) > 0))
  t.true(await untilSuccess(async () => (await missing()) === 0))
})

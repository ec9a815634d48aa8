/** The parts of an import that send their items to detached stores. */
import test from 'ava'
import { NEVER_ABORTED } from '../../../server/base/async/signal.ts'
import { silent } from '../../../server/base/logger.ts'
import { systemRandom } from '../../../server/base/random.ts'
import type { DetachedStores } from '../../../server/cluster/state/detached-stores.ts'
import { WorkLost } from '../../../server/engine/detached/errors.ts'
import { rowsIn } from '../../../server/engine/detached/row-batch.ts'
import { LocalMetadata } from '../../../server/ports/metadata/local/local.ts'
import { listInput, TooManyFiles } from '../../../server/services/backup/imports/import-reader.ts'
import {
  type ImportState,
  importSource,
  sendImportedRows,
} from '../../../server/services/backup/imports/import-source.ts'
import type { ImportRecord } from '../../../server/services/backup/imports/imports.ts'
import { runHere } from '../../../server/services/backup/parallel/job-threads.ts'
import { InputChanged, inventoryOf, NO_FILES } from '../../../server/services/backup/planned-files.ts'
import { AwkwardBuckets } from '../../helpers/awkward-objects.ts'
import { parallelismOn, quickClock } from '../jobs/parallelism.ts'
import { item } from '../partition/fixtures.ts'
import { tableRecord } from './fixtures.ts'

const NAMES = ['eu-west', 'eu', 'us'].flatMap(folder => [`in/${folder}/1`, `in/${folder}/2`])

/** Each file has one item, whose key is the file's name. */
async function planned() {
  const buckets = new AwkwardBuckets()
  const bucket = await buckets.open('b')
  for (const name of NAMES) await bucket.put(name, Buffer.from(JSON.stringify({ Item: item(name, 1) })))
  const record = { request: { bucket: 'b', format: 'DYNAMODB_JSON', compression: 'NONE' } } as ImportRecord
  const reading = { request: record.request, table: tableRecord(), bucket, run: runHere, signal: NEVER_ABORTED }
  const { files } = await listInput(reading)
  const metadata = new LocalMetadata(':memory:', systemRandom)
  const parallelism = parallelismOn(metadata)
  const source = await importSource(record, files, reading, { logger: silent, parallelism })
  const plan = { table: reading.table, replicas: { source: ['n'] }, input: source.divide([]).input }
  const sent: string[] = []
  const stores: Partial<DetachedStores> = {
    async load({ bytes }) {
      for (const { json } of rowsIn(bytes)) sent.push(JSON.parse(String(json)).p.S)
      return { session: 's' }
    },
    sync: async () => ({ session: 's' }),
  }
  const leaders = { find: () => undefined, detachedOn: () => stores as DetachedStores }
  const deps = { metadata, clock: quickClock(), buckets, leaders, parallelism, logger: silent }
  async function run(state?: ImportState) {
    const saved: ImportState[] = []
    const save = async (state: ImportState) => void saved.push(structuredClone(state))
    const part = { attempt: 'a', number: 0, plan, state, signal: NEVER_ABORTED, isSaveDue: () => true, save }
    return { end: await sendImportedRows(part, deps), saved, sent: sent.splice(0) }
  }
  return { ...reading, inventory: await inventoryOf(files), run }
}

test('a part reads each file once, from any checkpoint and with any order of the listing', async t => {
  const { run, inventory } = await planned()
  const { end, saved, sent } = await run()
  t.deepEqual(sent, NAMES)
  t.like(end, { processed: 6, read: inventory })
  t.is(saved.length, 6)
  for (const [at, state] of saved.entries()) {
    const resumed = await run(state)
    t.deepEqual([resumed.end, resumed.sent], [end, NAMES.slice(at + 1)])
  }
})

test('a checkpoint that does not account for the files before its own is not continued', async t => {
  const { run } = await planned()
  const { saved } = await run()
  await t.throwsAsync(run({ ...saved[3]!, read: NO_FILES }), { instanceOf: WorkLost })
})

test('a part fails if its listing lacks a planned file', async t => {
  const { run, bucket } = await planned()
  await bucket.delete(NAMES[2]!)
  await t.throwsAsync(run(), { instanceOf: InputChanged, message: 'The number of files is 5 instead of 6.' })
})

test('a listing is given up at the limit of files', async t => {
  const reading = await planned()
  t.is((await listInput(reading, undefined, 6)).files.length, 6)
  reading.bucket.list = async function* () {
    for (let i = 0; ; i++) yield { name: String(i), size: 1 }
  }
  await t.throwsAsync(listInput(reading, undefined, 6), { instanceOf: TooManyFiles })
})

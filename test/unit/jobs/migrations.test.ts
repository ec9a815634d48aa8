import test from 'ava'
import { systemRandom } from '../../../server/base/random.ts'
import { restartUnaccountedImports } from '../../../server/migrations/jobs.ts'
import { LocalMetadata } from '../../../server/ports/metadata/local/local.ts'
import { parallelJobs, quickClock } from './parallelism.ts'

const READ = { files: 1, bytes: 9, digest: '7' }

type Stored = { kind?: 'import' | 'restore'; record?: object; name?: string; group?: object; part?: object }

/** Stores an attempt, migrates twice, and returns whether the next controller continues that attempt. */
async function isContinued(stored: Stored): Promise<boolean> {
  const { kind = 'import', record = { input: READ }, name = 'imported-rows', group = READ, part } = stored
  const metadata = new LocalMetadata(':memory:', systemRandom)
  const about = { id: 'imports/one', kind, table: 't', tableId: 'id' }
  const records = {
    [about.id]: record,
    'shared-jobs/a': { ...about, attempt: 'a' },
    'job-steps/a': { name, plan: { input: { groups: [group] } }, weights: [1] },
    ...(part && { [`job-parts/a/${name}/0`]: part }),
  }
  const puts = Object.entries(records).map(([key, value]) => ({ key, value: JSON.stringify(value) }))
  await metadata.commit({ guards: [], puts })
  for (let i = 0; i < 2; i++) await restartUnaccountedImports(metadata)
  return parallelJobs(metadata, quickClock()).run(about, false, async ({ attempt }) => attempt === 'a')
}

test('an import begins again if version 0.5 has planned it or read for it', async t => {
  const cases: Stored[] = [
    { record: {} },
    { record: {}, name: 'read-table' },
    { group: { bytes: 9 } },
    { part: { state: { file: 'b' } } },
    { part: { isDone: true, state: { file: 'b', read: { ...READ, digest: '0' } } } },
  ]
  for (const stored of cases) t.false(await isContinued(stored), JSON.stringify(stored))
})

test('other jobs keep their progress', async t => {
  const cases: Stored[] = [
    {},
    { name: 'read-table', part: { state: {} } },
    { part: { error: { message: 'no bucket' } } },
    { part: { state: { read: { ...READ, digest: '0' } } } },
    { part: { isDone: true, state: { read: READ } } },
    { kind: 'restore', record: {} },
  ]
  for (const stored of cases) t.true(await isContinued(stored), JSON.stringify(stored))
})

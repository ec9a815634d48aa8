/**
 * `npm run bench -- backup-jobs` times a backup, a restore, a recovery base, an export and an import in a cluster with
 * signatures and encryption, beside 300 requests per second. It needs Linux, and a disk of ten times the largest table.
 * The row `archive` follows the latest restorable time of a table with many busy partitions, and `writers` shows what
 * the guard of the backup store costs many API servers. `pod` and `large-pod` have the speed and memory of the jobs
 * without requests. `revert` compares the repair of a damaged table with its restore.
 */
import { parseArgs } from 'node:util'
import { LAST_RELEASE } from '../scripts/harness/builds.ts'
import { timeArchive } from './backup-jobs/archives.ts'
import { compareCost, costInPod } from './backup-jobs/cost.ts'
import { timeJobs } from './backup-jobs/jobs.ts'
import { timeRevert } from './backup-jobs/revert.ts'
import { timeRotation, timeWriters } from './backup-jobs/writers.ts'
import { atLeast, checkoutOf, choose } from './options.ts'
import { unpin } from './process.ts'

const { values } = parseArgs({
  options: {
    /** The sizes of the table. The first is restored into one partition. The second shows whether memory grows. */
    megabytes: { type: 'string', default: '450,2000' },
    partitions: { type: 'string', default: '500' },
    /** The row `cost` compares the first size with this folder or commit, and `spread-cost` does so in 12 partitions. */
    baseline: { type: 'string', default: LAST_RELEASE.commit },
    rounds: { type: 'string', default: '3' },
    rows: { type: 'string' },
  },
})

async function jobs(): Promise<void> {
  for (const size of values.megabytes.split(',')) console.log(await timeJobs(atLeast('--megabytes', size, 10)))
}

async function cost(partitions?: number): Promise<void> {
  const megabytes = atLeast('--megabytes', values.megabytes.split(',')[0]!, 10)
  const rounds = atLeast('--rounds', values.rounds, 1)
  console.log(await compareCost({ baseline: await checkoutOf(values.baseline), megabytes, rounds, partitions }))
}

async function pod(size: 'small' | 'large' = 'small'): Promise<void> {
  console.log(await costInPod(atLeast('--megabytes', values.megabytes.split(',')[0]!, 10), size))
}

async function revert(): Promise<void> {
  console.log(await timeRevert(atLeast('--megabytes', values.megabytes.split(',')[0]!, 10)))
}

async function archive(): Promise<void> {
  console.log(await timeArchive(atLeast('--partitions', values.partitions, 1)))
}

async function writers(): Promise<void> {
  console.log(await timeWriters())
  console.log(await timeRotation())
}

unpin()
const rows = {
  jobs,
  cost,
  'spread-cost': () => cost(12),
  pod,
  'large-pod': () => pod('large'),
  revert,
  archive,
  writers,
}
for (const row of choose('--rows', values.rows, new Map(Object.entries(rows)))) await row()
process.exit(0)

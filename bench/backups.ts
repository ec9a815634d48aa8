/**
 * `npm run bench -- backups` times a backup, a restore, a recovery base, an export and an import in a cluster with
 * signatures and encryption, beside 300 requests per second. It needs Linux, and a disk of ten times the largest table.
 */
import { parseArgs } from 'node:util'
import { timeJobs } from './backups/jobs.ts'
import { atLeast } from './options.ts'
import { unpin } from './process.ts'

const { values } = parseArgs({
  options: {
    /** The sizes of the table. The first is restored into one partition. The second shows whether memory grows. */
    megabytes: { type: 'string', default: '450,2000' },
  },
})

unpin()
for (const size of values.megabytes.split(',')) console.log(await timeJobs(atLeast('--megabytes', size, 10)))
process.exit(0)

/**
 * `npm run campaign -- backups --megabytes 1000` imports a table into an encrypted cluster, backs it up under writes, a
 * split and kills, and restores it under kills. `--s3` uses an S3 server instead of folders. The disk needs room for six
 * times the table.
 */
import { parseArgs } from 'node:util'
import { runBackups } from './backups/campaign.ts'

const { values } = parseArgs({
  options: { megabytes: { type: 'string', default: '1000' }, s3: { type: 'boolean', default: false } },
})
const began = performance.now()
const report = (line: string) =>
  console.log(`${((performance.now() - began) / 1000).toFixed(0).padStart(5)} s  ${line}`)
await runBackups({ megabytes: Number(values.megabytes), usesS3: values.s3, report })
console.log('all checks passed')
process.exit(0)

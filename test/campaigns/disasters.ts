/**
 * `npm run campaign -- disasters`; `--only etcd,nats` chooses disasters, `--from b98f5b0` begins with a rolling upgrade
 * from that commit, `--tables 500` adds idle tables, `--megabytes 100` adds data, and `--log etcd` uses no NATS.
 * `--folder PATH` keeps the cluster, so that the next run need not create those tables and data again.
 */
import { parseArgs } from 'node:util'
import { runDisasters } from './disasters/campaign.ts'
import { DISASTERS } from './disasters/disasters.ts'

const { values } = parseArgs({
  options: {
    only: { type: 'string', default: Object.keys(DISASTERS).join() },
    from: { type: 'string' },
    folder: { type: 'string' },
    tables: { type: 'string', default: '0' },
    megabytes: { type: 'string', default: '0' },
    log: { type: 'string', default: 'jetstream' },
    seed: { type: 'string', default: '1' },
    uninterrupted: { type: 'boolean', default: false },
  },
})
await runDisasters({
  names: values.only.split(','),
  from: values.from,
  folder: values.folder,
  tables: Number(values.tables),
  megabytes: Number(values.megabytes),
  log: values.log as 'jetstream' | 'etcd',
  seed: Number(values.seed),
  interrupts: !values.uninterrupted,
  report: console.log,
})
process.exit()

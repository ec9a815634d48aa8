/**
 * `npm run campaign -- disasters`; `--only etcd,nats` chooses disasters, `--from COMMIT` begins with a rolling upgrade
 * from the last release or a later commit, `--tables 500` adds idle tables, `--megabytes 100` adds data, and `--log etcd` uses no NATS.
 * `--folder PATH` keeps the cluster, so that the next run need not create those tables and data again. `--rollbacks` runs
 * the stores that go back in time instead, and `--rounds 20` repeats the list.
 */
import { parseArgs } from 'node:util'
import { runDisasters } from './disasters/campaign.ts'
import { DISASTERS } from './disasters/disasters.ts'
import { ROLLBACKS } from './disasters/rollbacks.ts'

const { values } = parseArgs({
  options: {
    only: { type: 'string' },
    rollbacks: { type: 'boolean', default: false },
    rounds: { type: 'string', default: '1' },
    from: { type: 'string' },
    folder: { type: 'string' },
    tables: { type: 'string', default: '0' },
    megabytes: { type: 'string', default: '0' },
    log: { type: 'string', default: 'jetstream' },
    seed: { type: 'string', default: '1' },
    uninterrupted: { type: 'boolean', default: false },
  },
})
const names = values.only?.split(',') ?? Object.keys(values.rollbacks ? ROLLBACKS : DISASTERS)
await runDisasters({
  names: Array.from({ length: Number(values.rounds) }, () => names).flat(),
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

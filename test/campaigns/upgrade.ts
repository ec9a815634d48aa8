/**
 * `npm run campaign -- upgrade --seed 1 --log jetstream` runs rolling upgrades from the last release to this build,
 * and rollbacks. `--short` leaves out one rollback, and uses a lighter load and fewer splits.
 */

import { parseArgs } from 'node:util'
import { freePorts } from '../../scripts/cluster/ports.ts'
import { LAST_RELEASE, ofCommit, own } from '../../scripts/harness/builds.ts'
import { runUpgrades } from './upgrade/campaign.ts'

const PORTS = 60

const { values } = parseArgs({
  options: {
    seed: { type: 'string', default: String(Date.now() % 100_000) },
    log: { type: 'string', default: 'jetstream' },
    short: { type: 'boolean', default: false },
    port: { type: 'string' },
  },
})
const log = values.log === 'etcd' ? 'etcd' : 'jetstream'
const seed = Number(values.seed)
const before = await ofCommit(LAST_RELEASE.commit)
console.log(`from ${LAST_RELEASE.version} to this build, logs in ${log}, seed ${seed}`)
const port = values.port === undefined ? await freePorts(PORTS) : Number(values.port)
const report = (line: string) => console.log(line)
const isRight = await runUpgrades({ port, log, seed, isShort: values.short, before, now: own, report })
await before.remove()
console.log(isRight ? 'all checks passed' : 'not as it must be')
process.exit(isRight ? 0 : 1)

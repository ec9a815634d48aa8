/**
 * `npm run campaign -- markers --kills 10 --seed 1 --log jetstream` searches a secured cluster's files for values,
 * partition keys and secrets. The log may also be `etcd`, or `local` for one process. `--build` runs a release, such as
 * 0.7, or a commit in place of this checkout.
 */
import { parseArgs } from 'node:util'
import { ofCommit, own, RELEASES } from '../../scripts/harness/builds.ts'
import { runMarkerCampaign } from './markers/campaign.ts'
import type { LogKind } from './markers/deployment.ts'

const { values } = parseArgs({
  options: {
    kills: { type: 'string', default: '10' },
    seed: { type: 'string', default: String(Date.now() % 100_000) },
    log: { type: 'string', default: 'jetstream' },
    build: { type: 'string' },
  },
})
console.log(`marker campaign: ${JSON.stringify(values)}`)
const releases: Record<string, string> = RELEASES
const build = values.build === undefined ? own : await ofCommit(releases[values.build] ?? values.build)
const options = { kills: Number(values.kills), seed: Number(values.seed), log: values.log as LogKind, build }
const { items, files, found } = await runMarkerCampaign({ ...options, report: console.log }).finally(build.remove)
console.log([`${items} items, ${files} files, ${found.length} findings`, ...found].join('\n'))
process.exit(found.length === 0 ? 0 : 1)

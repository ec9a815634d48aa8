/** `npm run campaign -- kcl [--scenario lagging|upgrade] [--from COMMIT] [--to COMMIT]`. It needs Maven and Java 17. */
import { parseArgs } from 'node:util'
import { runKclCampaign, SCENARIOS, type Scenario } from './kcl/campaign.ts'

const LIMIT_MINUTES = 30

const { values } = parseArgs({
  options: {
    scenario: { type: 'string', multiple: true, default: Object.keys(SCENARIOS) },
    from: { type: 'string', default: 'b98f5b0' },
    to: { type: 'string' },
  },
})
const unknown = values.scenario.find(name => !Object.hasOwn(SCENARIOS, name))
if (unknown) throw new Error(`${unknown} is not a scenario; choose from ${Object.keys(SCENARIOS).join(', ')}`)

setTimeout(() => {
  console.error(`The campaign has not finished within ${LIMIT_MINUTES} minutes.`)
  process.exit(1)
}, LIMIT_MINUTES * 60_000).unref()

const { from, to } = values
const faults = await runKclCampaign({ scenarios: values.scenario as Scenario[], from, to, report: console.log })
for (const fault of faults) console.error(`FAILED: ${fault}`)
if (faults.length > 0) process.exitCode = 1
else console.log('KCL delivered every change once, in the order of its item.')

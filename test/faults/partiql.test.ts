/** A short comparison of statements with requests; `npm run campaign -- partiql` is the long one. */

import test from 'ava'
import { commitSeed } from '../../scripts/harness/commit-seed.ts'
import { runCampaign } from '../campaigns/partiql/campaign.ts'
import { startTestNode } from '../helpers/node.ts'

test('statements behave like the equivalent item requests', async t => {
  const seed = commitSeed()
  t.log(`seed ${seed}`)
  const node = await startTestNode({ inMemory: true })
  t.teardown(() => node.close())
  const tally = await runCampaign(node.endpoint, { seed, statements: 800 })
  for (const verdict of [
    ...['table', 'LOCAL', 'GLOBAL'].map(source => `select found in ${source}`),
    'PutItem done',
    'UpdateItem done',
    'DeleteItem done',
    'batch done',
  ]) {
    t.true((tally.get(verdict) ?? 0) > 0, verdict)
  }
})

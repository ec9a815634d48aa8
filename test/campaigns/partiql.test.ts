/** A short comparison of statements with requests; `npm run campaign -- partiql` is the long one. */
import test from 'ava'
import { startTestNode } from '../helpers/node.ts'
import { runCampaign } from './partiql/campaign.ts'

test('statements behave like the equivalent item requests', async t => {
  const node = await startTestNode({ inMemory: true })
  t.teardown(() => node.close())
  const tally = await runCampaign(node.endpoint, { seed: 1, statements: 800 })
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

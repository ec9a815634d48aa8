/** The answer to a transaction whose deciding table is deleted during the commit. */
import test from 'ava'
import { systemRandom } from '../../../server/base/random.ts'
import { LeaderClient } from '../../../server/cluster/router/leader-client.ts'
import { TransactionCoordinator } from '../../../server/cluster/router/transaction-coordinator.ts'
import { Interrupted, NotLeading } from '../../../server/engine/replica/errors.ts'
import { table } from '../cluster/fixtures.ts'
import { clock } from '../replica/fakes.ts'

function writeWhileDeleted(error: Error) {
  const [home, other] = [table({ id: 'home', name: 'Home' }), table({ id: 'other', name: 'Other' })]
  const tables = new Map([home, other].map(record => [record.name, record]))
  const verdicts = [{ outcome: { units: { table: 1, indexes: {} } } }]
  const transactions = {
    check: async () => ({ kind: 'checked', verdicts }),
    prepare: async () => ({ verdicts, ticket: 1 }),
    commit: async () => {
      tables.delete(home.name)
      throw error
    },
    abandon: async () => {},
    resolve: async () => {},
  }
  const routes = new LeaderClient(
    { find: name => tables.get(name) },
    { find: () => ({ transactions }) } as never,
    clock,
  )
  // A partition that no longer exists counts as having aborted.
  const peers = { outcome: async () => 'aborted' }
  const coordinator = new TransactionCoordinator({ routes, peers, clock, random: systemRandom } as never)
  return coordinator.write([home, other].map(table => ({ table, command: { key: Buffer.from('a key') } })) as never)
}

test('a commit that was never begun is refused', async t => {
  await t.throwsAsync(writeWhileDeleted(new NotLeading('closed')), { any: true, code: 'ResourceNotFoundException' })
})

test('an interrupted commit may have written to the other table, so its outcome is unknown', async t => {
  await t.throwsAsync(writeWhileDeleted(new Interrupted('closed')), { any: true, code: 'InternalServerError' })
})

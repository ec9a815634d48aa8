/** Transactions whose partitions are deleted or replaced while they run. */
import test from 'ava'
import { systemRandom } from '../../../server/base/random.ts'
import { LeaderClient } from '../../../server/cluster/router/leader-client.ts'
import { TransactionCoordinator } from '../../../server/cluster/router/transaction-coordinator.ts'
import { Interrupted, NotLeading } from '../../../server/engine/replica/errors.ts'
import { cut, table } from '../cluster/fixtures.ts'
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

for (const refused of ['check', 'commit'])
  test(`a transaction releases its locks before it waits for a partition that is sealed at its ${refused}`, async t => {
    const [partitions, children] = [[{ ...cut(1)[0]!, id: 'parent' }], cut(1)]
    const resharding = { id: 'merge', phase: 'sealing' as const, parents: ['parent'], children, since: 0 }
    const records = [table({ id: 'home', name: 'Home', partitions, resharding }), table({ id: 'other', name: 'Other' })]
    const tables = new Map(records.map(record => [record.name, record]))
    const verdicts = [{ outcome: { units: { table: 1, indexes: {} } } }]
    const results: unknown[] = []
    const serving = {
      check: async () => ({ kind: 'checked', verdicts }),
      prepare: async () => ({ verdicts, ticket: 1 }),
      commit: async () => ({ kind: 'committed', time: 7 }),
      abandon: async () => {},
      // As in a merge, the child takes over only after the other partition's locks are gone.
      async resolve(_: unknown, result: unknown) {
        results.push(result)
        clock.after(1, () => tables.set('Home', { ...records[0]!, partitions: children, resharding: undefined }))
      },
    }
    const sealed = { ...serving, [refused]: () => Promise.reject(new NotLeading('sealed')) }
    const leaders = { find: (id: string) => ({ transactions: id === 'parent' ? sealed : serving }) }
    const routes = new LeaderClient({ find: name => tables.get(name) }, leaders as never, clock)
    const peers = { outcome: async () => 'aborted' }
    const coordinator = new TransactionCoordinator({ routes, peers, clock, random: systemRandom } as never)
    await coordinator.write(records.map(table => ({ table, command: { key: Buffer.from('a key') } })) as never)
    t.deepEqual(results, ['aborted', { committed: 7 }])
  })

/** Runs a transaction whose claim ends with `claimed` after the given step, and returns its steps and its result. */
async function withClaimAfter(last: string, claimed: () => unknown) {
  const records = [table({ id: 'home', name: 'Home' }), table({ id: 'other', name: 'Other' })]
  const verdicts = [{ outcome: { units: { table: 1, indexes: {} } } }]
  const [steps, reached] = [[] as string[], Promise.withResolvers<void>()]
  const step = async (name: string, answer?: object) => {
    steps.push(name)
    if (name === last) reached.resolve()
    return answer
  }
  const transactions = {
    check: async () => ({ kind: 'checked', verdicts }),
    prepare: () => step('prepare', { verdicts, ticket: 1 }),
    commit: () => step('commit', { kind: 'committed', time: 7 }),
    abandon: async () => {},
    resolve: (_: unknown, result: unknown) => step(result === 'aborted' ? 'abort' : 'resolve'),
  }
  const tables = { find: (name: string) => records.find(record => record.name === name) }
  const routes = new LeaderClient(tables, { find: () => ({ transactions }) } as never, clock)
  const tokens = { claim: () => reached.promise.then(claimed) }
  const coordinator = new TransactionCoordinator({ routes, tokens, clock, random: systemRandom } as never)
  const actions = records.map(table => ({ table, command: { key: Buffer.from('a key') } }))
  await coordinator.write(actions as never, { token: 't', request: 'r' }).catch(({ code }) => steps.push(code))
  return steps.join(' ')
}

test('a transaction prepares during its claim, but neither commits nor keeps its locks without it', async t => {
  t.is(await withClaimAfter('prepare', () => undefined), 'prepare commit resolve')
  t.is(await withClaimAfter('prepare', () => ({ kind: 'other' })), 'prepare abort IdempotentParameterMismatchException')
  t.is(await withClaimAfter('prepare', () => Promise.reject({ code: 'failed' })), 'prepare abort failed')
  t.is(await withClaimAfter('abort', () => undefined), 'prepare abort prepare commit resolve')
})

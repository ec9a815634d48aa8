/** The writes of a batch pass through the router, the directory and real connections. */
import test, { type ExecutionContext } from 'ava'
import { systemRandom } from '../../../server/base/random.ts'
import { ItemRouter } from '../../../server/cluster/router/item-router.ts'
import type { RpcCaller } from '../../../server/cluster/rpc/client.ts'
import { PartitionDirectory } from '../../../server/cluster/rpc/directory.ts'
import type { WholeLeader } from '../../../server/cluster/state/leaders.ts'
import { nodeKey } from '../../../server/cluster/state/records.ts'
import type { TableRecord } from '../../../server/data/model/table.ts'
import type { WriteCommand } from '../../../server/engine/partition/command.ts'
import { Interrupted, NotLeading } from '../../../server/engine/replica/errors.ts'
import { LEADERS } from '../../../server/ports/metadata/keys.ts'
import { LocalMetadata } from '../../../server/ports/metadata/local/local.ts'
import { cut, table } from '../cluster/fixtures.ts'
import { clock } from '../replica/fakes.ts'
import { connect } from './wire.ts'

const tableOf = (id: string, count: number) =>
  table({ id, name: id, partitions: cut(count).map((slice, i) => ({ ...slice, id: id + i })) })
const [T, U] = [tableOf('t', 4), tableOf('u', 1)]
/** Each write reports its number in this list as its units. */
const WRITES: [TableRecord, place: number][] = [
  [T, 0],
  [T, 1],
  [T, 3],
  [T, 0],
  [U, 0],
  [T, 2],
]

/** The node `a` leads all partitions but `t3`. `errors` fail `writeMany` in a partition. */
async function writeAll(t: ExecutionContext, errors: Record<string, Error> = {}) {
  const [calls, written] = [[] as string[], [] as string[]]
  const leaderOf = (partition: string) => {
    const write = async ({ key }: WriteCommand) => {
      written.push(partition)
      return { units: { table: key[4]!, indexes: {} } }
    }
    const writeMany = (commands: WriteCommand[]) =>
      errors[partition] ? Promise.reject(errors[partition]) : Promise.allSettled(commands.map(write))
    return { write, writeMany } as unknown as WholeLeader
  }
  const metadata = new LocalMetadata(':memory:', systemRandom)
  const put = (key: string, value: object) =>
    metadata.commit({ guards: [], puts: [{ key, value: JSON.stringify(value) }] })
  const wires = await Promise.all(['a', 'b'].map(() => connect(undefined, { node: { leader: leaderOf } })))
  for (const [i, node] of ['a', 'b'].entries()) {
    t.teardown(() => wires[i]!.close())
    await put(nodeKey(node), { node, zone: node, address: wires[i]!.server.address })
  }
  for (const { id } of [...T.partitions, ...U.partitions])
    await put(LEADERS + id, { node: id === 't3' ? 'b' : 'a', epoch: 1 })
  const client: RpcCaller = {
    isSlow: () => false,
    ask(address, method, partition, request) {
      calls.push(`${method.name} ${partition}`)
      return wires.find(({ server }) => server.address === address)!.client.ask(address, method, partition, request)
    },
  }
  const here = { leader: () => undefined }
  const directory = new PartitionDirectory({ metadata, client, clock, zone: 'a', here })
  await directory.start()
  t.teardown(() => directory.stop())
  const router = new ItemRouter({ find: name => (name.endsWith('t') ? T : U) }, directory, clock, 0)
  const start = ([record, place]: (typeof WRITES)[number], number: number) => {
    const key = Buffer.alloc(5, number)
    key.writeUInt32BE(record.partitions[place]!.from)
    return router.write(record, { kind: 'delete', key, keyItem: {} })
  }
  const settled = await Promise.allSettled(router.together(() => WRITES.map(start)))
  const results = settled.map(each => (each.status === 'fulfilled' ? each.value.units.table : each.reason.message))
  return { calls, results, written: written.sort().join(' ') }
}

test('a batch makes one call for each table and process, and every write gets its own result', async t => {
  t.deepEqual(await writeAll(t), {
    calls: ['writeAcross t0', 'writeMany t3', 'writeMany u0'],
    results: [0, 1, 2, 3, 4, 5],
    written: 't0 t0 t1 t2 t3 u0',
  })
})

test('only the part of a call that was refused is repeated', async t => {
  const errors = { t0: new NotLeading('it has moved'), t1: new Interrupted('unknown') }
  const { calls, results, written } = await writeAll(t, errors)
  t.deepEqual(calls.slice(3), ['write t0', 'write t0'])
  t.deepEqual([results, written], [[0, 'unknown', 2, 3, 4, 5], 't0 t0 t2 t3 u0'])
})

test('an unexpected error fails the whole call, and none of its writes is repeated', async t => {
  const { calls, results } = await writeAll(t, { t1: new TypeError('a bug') })
  const failed = 'TypeError: a bug'
  t.deepEqual([calls.length, results], [3, [failed, failed, 2, failed, 4, failed]])
})

import test from 'ava'
import { chooseHistory, type OpenReplica } from '../../../server/cluster/recovery/histories.ts'
import type { RpcCaller } from '../../../server/cluster/rpc/client.ts'

/** Each letter is an entry, and a later letter has a later epoch. A replica keeps the hashes of its last four entries. */
async function choose(entries: Record<string, string>, halted?: string) {
  const replicas = Object.entries(entries).map(
    ([node, chain]) =>
      ({
        node,
        address: node,
        chain,
        position: chain.length,
        epoch: chain.charCodeAt(chain.length - 1),
      }) as OpenReplica,
  )
  const ask = async (node: string, _method: unknown, _partition: string, position: number) =>
    entries[node]!.length - position < 4 ? entries[node]!.slice(0, position) : undefined
  const { best, dissenters } = (await chooseHistory({ id: 'p', halted }, replicas, { client: { ask } as RpcCaller }))!
  return [best.node, dissenters]
}

test('replicas of one history continue from the furthest', async t => {
  t.deepEqual(await choose({ one: 'aa', two: 'aab', three: 'aa' }, 'halted'), ['two', []])
  t.deepEqual(await choose({ one: 'a', two: 'aaaaaaaa', three: 'a' }), ['two', []])
})

test('after a divergence, the majority counts before the epoch and the position', async t => {
  t.deepEqual(await choose({ one: 'accc', two: 'ab', three: 'abb' }, 'halted'), ['three', ['one']])
  t.deepEqual(await choose({ one: 'aaaa', two: 'ab', three: 'a' }, 'halted'), ['two', ['one']])
})

test('a replica of a halted partition that cannot be compared is set aside', async t => {
  t.deepEqual(await choose({ one: 'aa', two: 'abbbbbbb', three: 'abbbbbb' }, 'halted'), ['two', ['one']])
})

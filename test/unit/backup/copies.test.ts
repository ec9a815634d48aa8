import test from 'ava'
import { NEVER_ABORTED } from '../../../server/base/async/signal.ts'
import type { DetachedStores } from '../../../server/cluster/state/detached-stores.ts'
import { NotLeading } from '../../../server/engine/replica/errors.ts'
import { untilCopied } from '../../../server/services/backup/loading/copies.ts'
import { quickClock } from '../jobs/parallelism.ts'
import { tableRecord } from './fixtures.ts'

test('the handover waits for running copies, and asks a node that cannot copy only once', async t => {
  const calls: string[] = []
  const detachedOn = (node: string) =>
    ({
      async copy({ partition, from }) {
        const call = `${node} copies ${partition} from ${from}`
        const isRunning = !calls.includes(call)
        calls.push(call)
        if (node === 'down') throw new NotLeading('this node cannot copy a detached store')
        return { isRunning, received: 1024 ** 3 }
      },
    }) as DetachedStores
  const plan = { table: tableRecord(), replicas: { p: ['a', 'b', 'down'], q: ['b', 'down', 'a'] }, input: null }
  const deps = { clock: quickClock(), leaders: { find: () => undefined, detachedOn } }
  const shares: number[] = []
  await untilCopied(
    { attempt: 'attempt', plan, signal: NEVER_ABORTED },
    deps as never,
    async share => void shares.push(share),
  )
  const [first, last] = ['b copies p from a', 'a copies q from b']
  t.deepEqual(calls, [first, 'down copies p from a', last, first, last])
  t.deepEqual(shares, [0.75], 'the bytes of running copies count as progress')
})

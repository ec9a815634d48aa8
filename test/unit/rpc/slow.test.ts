/** The client remembers which nodes are slow or down. */

import test from 'ava'
import { until } from '../../../scripts/harness/wait.ts'
import { sleep } from '../../../server/base/clock.ts'
import { silent } from '../../../server/base/logger.ts'
import { untraced } from '../../../server/base/tracer.ts'
import { RpcClient } from '../../../server/cluster/rpc/client.ts'
import { remoteReader } from '../../../server/cluster/rpc/leader.ts'
import { clock } from '../replica/fakes.ts'
import { KEY, listen, nodeWith, upgraded } from './fakes.ts'
import { connect } from './wire.ts'

test('only a node that is silent while calls wait counts as slow', async t => {
  const client = new RpcClient({ tls: undefined, clock, tracer: untraced, logger: silent })
  t.teardown(() => client.close())
  const frozen = await listen(
    t,
    upgraded(() => {}),
  )
  t.false(client.isSlow(frozen.address))
  const asked = Promise.resolve(remoteReader(client, frozen.address, 'p').get(KEY)).catch(() => {})
  t.false(client.isSlow(frozen.address))
  await until(() => client.isSlow(frozen.address))
  const wire = await connect(undefined, { node: nodeWith(undefined) })
  t.teardown(wire.close)
  await t.throwsAsync(async () => remoteReader(client, wire.server.address, 'p').get(KEY))
  await sleep(clock, 300)
  t.false(client.isSlow(wire.server.address))
  client.close()
  await asked
})

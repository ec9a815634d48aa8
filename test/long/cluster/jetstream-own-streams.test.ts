/** Logs have streams of their own during an upgrade and between distant sites. */
import { randomUUID } from 'node:crypto'
import test from 'ava'
import { systemClock } from '../../../server/base/clock.ts'
import { JetStreamLogStore } from '../../../server/ports/log/jetstream/jetstream.ts'
import { logContract } from '../../contract/log/contract.ts'
import { startNats } from '../../helpers/cluster.ts'

let cluster: Awaited<ReturnType<typeof startNats>>

test.before(async () => {
  cluster = await startNats()
})
test.after.always(() => cluster?.remove())

logContract(async t => {
  const options = { servers: cluster.urls, prefix: randomUUID(), replicas: 3, clock: systemClock }
  const open = async () => {
    const store = await JetStreamLogStore.open({ ...options, mayShare: async () => false })
    t.teardown(() => store.close())
    return store
  }
  let store = await open()
  const restart = async () => {
    await store.close()
    store = await open()
    return store
  }
  return { store, restart, other: open }
})

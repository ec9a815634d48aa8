import { connect } from '@nats-io/transport-node'
import test from 'ava'
import { signedFetch } from '../../api/access.ts'
import { startNats } from '../../helpers/cluster.ts'
import { startTestNode } from '../../helpers/node.ts'

test("audit entries are published on their account's NATS subject", async t => {
  const nats = await startNats()
  t.teardown(() => nats.remove())
  const servers = nats.urls.slice(0, 1)
  const reader = await connect({ servers })
  t.teardown(() => reader.close())
  const messages = reader.subscribe('tavola.audit.123456789012', { max: 1 })
  await reader.flush()
  const node = await startTestNode({ inMemory: true, auditNats: true, triggerNats: { servers, prefix: 'tavola' } })
  t.teardown(node.close)
  await signedFetch('any', { method: 'GET', url: `${node.endpoint}/?Action=GetCallerIdentity` }, 'sts')
  for await (const message of messages) t.like(message.json(), { operation: 'GetCallerIdentity', accessKeyId: 'any' })
})

/** NATS can leave a server half removed if it is the metadata leader at that moment. */
import { connect } from '@nats-io/transport-node'
import test from 'ava'
import { waitForSuccess } from '../../../scripts/harness/wait.ts'
import { systemClock } from '../../../server/base/clock.ts'
import { REMOVER } from '../../../server/ports/log/jetstream/sets/membership.ts'
import { removeServers } from '../../../server/ports/log/jetstream/sets/removal.ts'
import { startNats } from '../../helpers/cluster.ts'

async function jetStreamOf(url: string) {
  const { hostname, port } = new URL(url)
  const answer = await fetch(`http://${hostname}:${Number(port) + 2}/jsz`)
  return (await answer.json()) as { disabled?: boolean; meta_cluster?: { leader?: string } }
}

test('the metadata leader transfers leadership to a remaining server before it is removed', async t => {
  const cluster = await startNats()
  t.teardown(() => cluster.remove())
  const added = (await cluster.addSet()).map(({ name }) => name)
  const { urls } = cluster
  const leader = async () => (await jetStreamOf(urls[0]!)).meta_cluster?.leader
  const system = await connect({ servers: urls.at(-1), user: REMOVER, pass: '', inboxPrefix: REMOVER })
  t.teardown(() => system.close())
  const removal = { servers: urls, prefix: 'removal', roundMs: 150, clock: systemClock, say: t.log }

  for (const [i, name] of added.entries()) {
    await waitForSuccess(`${name} leads`, async () => {
      await system.request('$JS.API.META.LEADER.STEPDOWN', JSON.stringify({ placement: { preferred: name } }))
      return (await leader()) === name
    })
    t.deepEqual(await removeServers([name], removal), [name])
    await waitForSuccess(`${name} has left`, async () => (await jetStreamOf(urls[3 + i]!)).disabled === true)
    t.is(await leader(), 'nats-1')
  }
})

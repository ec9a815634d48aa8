/** The thread of `Standby`. It has a connection of its own to etcd. */

import { flushCompileCache } from 'node:module'
import { parentPort, workerData } from 'node:worker_threads'
import { type Clock, sleep, systemClock } from '../../../base/clock.ts'
import { invariant } from '../../../base/invariant.ts'
import { Channel, type Functions } from '../../../base/threads/channel.ts'
import { EtcdClient } from '../../etcd/client.ts'
import { LeaseTimes } from './lease-times.ts'
import { RENEWALS_PER_LIFE, Renewals } from './renewals.ts'
import { processMs, type StandbyMethods, type StandbySetup, type StandbyTask } from './standby.ts'

/** An event loop that has not run for this long is taken to hang. Its lease expires, so that other processes lead. */
const MAX_PAUSE_MS = 4000
/** The holder is late if less than this share of the lease is left. */
const LOW_SHARE = 0.75
invariant(LOW_SHARE < 1 - 2 / RENEWALS_PER_LIFE, 'the standby must not renew a lease whose holder is on time')
invariant(LOW_SHARE > 2 / RENEWALS_PER_LIFE, 'the standby must notice a late holder before its lease expires')

const { options, originMs } = workerData as StandbySetup
const clock: Clock = { ...systemClock, monotonic: () => processMs() - originMs }
const tls = options.tls && withBuffers(options.tls)
const client = new EtcdClient({ ...options, tls })

const port = parentPort!
new Channel<Functions, StandbyMethods>({ send: message => port.postMessage(message), on: port.on.bind(port) }).offer({
  load: flushCompileCache,
  cover,
  renewCertificates: renewed => Object.assign(tls!, withBuffers(renewed)),
})

async function cover({ id, lifeMs, times: buffer }: StandbyTask): Promise<void> {
  const times = new LeaseTimes(buffer)
  const renewals = new Renewals({ id, lifeMs, times }, client, clock)
  // The first renewal opens the connection before it is needed.
  for (let isFirst = true; !times.hasEnded; isFirst = false) {
    const now = clock.monotonic()
    const isDue = isFirst || times.validUntil - now < lifeMs * LOW_SHARE
    // A failed renewal extends nothing. The next round tries again, and the holder reports an expiry.
    if (isDue && now - times.holderSeenAt < MAX_PAUSE_MS) await renewals.renew().catch(() => false)
    await sleep(clock, lifeMs / RENEWALS_PER_LIFE)
  }
  renewals.close()
}

/** Buffers arrive in a thread as plain byte arrays. */
function withBuffers<T extends Record<string, Buffer | undefined>>(fields: T): T {
  return Object.fromEntries(Object.entries(fields).map(([name, bytes]) => [name, bytes && Buffer.from(bytes)])) as T
}

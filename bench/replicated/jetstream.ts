/** Appends items directly to streams of the cluster's NATS. No database that uses one stream per partition is faster. */
import { setTimeout as sleep } from 'node:timers/promises'
import { JetStream } from '../../server/ports/log/jetstream/connection.ts'
import { BareLog } from '../cluster/logfloor.ts'
import { now, type Sample } from '../disk/contestant.ts'
import type { RunningCluster } from './tavola.ts'
import type { Competitor } from './turn.ts'

export async function jetStreamAlone(
  cluster: RunningCluster,
  streams: number,
  bytes: number,
): Promise<Competitor & { close(): Promise<void> }> {
  const jetstream = await JetStream.connect({ servers: cluster.nats })
  const logs: BareLog[] = []
  while (logs.length < streams) logs.push(await BareLog.make(jetstream, bytes))
  return {
    roles: () => ({ nats: cluster.roles().nats! }),
    offer({ connections }) {
      const samples: Sample[] = []
      let isRunning = true
      const write = async () => {
        while (isRunning) {
          const due = now()
          await logs[Math.floor(Math.random() * streams)]!.append()
          samples.push({ request: 'PutItem', due, ms: now() - due })
        }
      }
      const writing = Promise.all(Array.from({ length: connections }, write))
      return sleep(1000, async () => {
        isRunning = false
        await writing
        return samples
      })
    },
    close: () => jetstream.close(),
  }
}

/** Chooses how a storage node measures the service that stores its logs. */
import { systemClock } from '../../base/clock.ts'
import type { LogStore } from '../../ports/log/log.ts'
import type { LogSpaceReader } from '../../ports/log/log-space.ts'
import { NatsSpace } from '../../ports/log/nats-space.ts'
import { natsTls } from './nats.ts'

type LogSpaceOptions = {
  log: 'jetstream' | 'etcd'
  prefix: string
  nats?: string[]
  natsStoreMb?: number
  logReplicas: number
  tls: Parameters<typeof natsTls>[1]
}

export function openLogSpace(options: LogSpaceOptions, logs: LogStore): LogSpaceReader {
  const { log, prefix, nats: servers = [], natsStoreMb, logReplicas: replicas, tls } = options
  if (log === 'jetstream') {
    const limitBytes = natsStoreMb && natsStoreMb * 1024 ** 2
    return new NatsSpace({ servers, ...natsTls(servers, tls), prefix, replicas, limitBytes }, systemClock)
  }
  return {
    async read() {
      const space = await logs.space?.()
      return space && { service: 'etcd', usedBytes: space.usedBytes ?? space.sizeBytes, limitBytes: space.quotaBytes }
    },
  }
}

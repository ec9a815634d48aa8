/** The NATS servers and Tavola processes that the measurements of `npm run bench -- publish` share. */
import { connect, type NatsConnection } from '@nats-io/transport-node'
import type { NatsCluster } from '../../scripts/cluster/nats.ts'
import { launch, type Running, tavola } from '../contestants.ts'

export type Servers = {
  nats: NatsCluster
  /** The size of an item. */
  bytes: number
  /** These servers stop with the measurement that started them. */
  running: Running[]
}

/** The arguments that make a process publish to these NATS servers. */
export function publishing({ nats }: Servers): string[] {
  return ['--nats', nats.urls.join(), '--changes-replicas', String(nats.urls.length)]
}

export async function begin(setup: Servers, args: string[]): Promise<Running> {
  const started = await launch(tavola(args))
  setup.running.push(started)
  return started
}

export async function withNats<T>({ nats }: Servers, work: (connection: NatsConnection) => Promise<T>): Promise<T> {
  const connection = await connect({ servers: nats.urls })
  try {
    return await work(connection)
  } finally {
    await connection.close()
  }
}

/** A cluster with an API server, a storage node, etcd and NATS in each of three sites. The first site is its home. */
import { join } from 'node:path'
import { freePorts } from '../../../scripts/cluster/ports.ts'
import type { Server } from '../../../scripts/cluster/process.ts'
import { TavolaCluster } from '../../../scripts/cluster/tavola.ts'
import { clusterMetadata } from '../../../scripts/harness/cluster-metadata.ts'
import { waitFor } from '../../../scripts/harness/wait.ts'
import { HOLD_MS } from '../../../server/base/load/outliers.ts'
import { type LeaderRecord, tableKey } from '../../../server/cluster/state/records.ts'
import { DEFAULT_ACCOUNT } from '../../../server/data/model/account.ts'
import type { TableRecord } from '../../../server/data/model/table.ts'
import type { EtcdMetadata } from '../../../server/ports/metadata/etcd/etcd.ts'
import { LEADERS, PARTITIONS as PARTITION_RECORDS } from '../../../server/ports/metadata/keys.ts'
import { PARTITIONS } from '../faults/table.ts'
import { Lines, SITES, ZONE } from './lines.ts'

export const HOME = 0
const PORTS = 60
const START_MS = 90_000
/** The leaders get this long to move, once the home site may lead again. */
const MOVE_MS = 60_000

type JetStreamReport = {
  meta_cluster: { leader?: string }
  account_details: { stream_detail: { name: string; cluster: { leader?: string } }[] }[]
}

export class Installation {
  readonly cluster: TavolaCluster
  readonly lines: Lines
  readonly #metadata: EtcdMetadata

  static async prepare(folder: string, roundTripMs: number): Promise<Installation> {
    const cluster = await TavolaCluster.prepare({
      ...{ port: await freePorts(PORTS), folder: join(folder, 'cluster'), patienceMs: START_MS },
      ...{ servers: SITES.length, partitions: PARTITIONS, zones: [ZONE], roundTripMs },
      // The lines know only the main processes.
      environment: { TAVOLA_HOME_ZONE: `zone-${HOME + 1}`, TAVOLA_PROCESSES: '1' },
    })
    return new Installation(cluster, new Lines(cluster, roundTripMs))
  }

  private constructor(cluster: TavolaCluster, lines: Lines) {
    this.cluster = cluster
    this.lines = lines
    const endpoints = [cluster.etcd.urls[HOME]!]
    this.#metadata = clusterMetadata(endpoints)
  }

  async start(): Promise<void> {
    await this.lines.open()
    await this.cluster.start()
  }

  /** Drops what the site sends, what it receives, or both. */
  cutOff(site: number, { sending = true, receiving = true } = {}): void {
    for (const other of SITES.filter(other => other !== site)) {
      if (sending) this.lines.cut(site, other)
      if (receiving) this.lines.cut(other, site)
    }
  }

  /** The site falls silent as in a power cut, so nobody learns of it from a closed connection. */
  async kill(site: number): Promise<void> {
    this.cutOff(site)
    await Promise.all(this.#processesOf(site).map(server => server.kill()))
  }

  /** Ends all cuts, and starts what was killed. */
  async restore(): Promise<void> {
    this.lines.heal()
    const start = (servers: Server[]) => Promise.all(servers.filter(({ pid }) => !pid).map(server => server.start()))
    const { etcd, nats, storage, servers } = this.cluster
    await start([...etcd.members, ...nats!.servers])
    await start([...storage, ...servers])
  }

  /**
   * Waits until the home site leads all partitions, and the logs of `table`, which must be written meanwhile. Each of the
   * `earlierFaults` may have doubled the time for which the site is kept from leading.
   */
  async awaitLeadersAtHome(table: string, earlierFaults = 0): Promise<void> {
    const { storage, nats } = this.cluster
    const key = tableKey({ account: DEFAULT_ACCOUNT, region: 'us-east-1' }, table)
    const countAway = async () => {
      const [record, partitions, leaders, { account_details }] = await Promise.all([
        this.#metadata.get(key),
        this.#metadata.list(PARTITION_RECORDS),
        this.#metadata.list(LEADERS),
        this.#jetStream(),
      ])
      const led = leaders.filter(({ value }) => (JSON.parse(value) as LeaderRecord).node === storage[HOME]!.name)
      const streams = account_details.flatMap(({ stream_detail }) => stream_detail)
      const logsAway = (JSON.parse(record!.value) as TableRecord).partitions.filter(
        ({ id }) => streams.find(({ name }) => name.endsWith(id))?.cluster.leader !== nats!.servers[HOME]!.name,
      )
      return { partitions: partitions.length - led.length, logs: logsAway.length }
    }
    const pace = { limitMs: HOLD_MS.first * 2 ** earlierFaults + MOVE_MS, pauseMs: 1000 }
    await waitFor('no leader is away from home', countAway, away => away.partitions === 0 && away.logs === 0, pace)
  }

  /** Returns the NATS server that manages the streams. */
  async natsLeader(): Promise<string | undefined> {
    return (await this.#jetStream()).meta_cluster.leader
  }

  async close(): Promise<void> {
    await this.#metadata.close()
    await Promise.all(SITES.flatMap(site => this.#processesOf(site)).map(server => server.kill()))
    await this.lines.close()
  }

  async #jetStream(): Promise<JetStreamReport> {
    const monitor = Number(new URL(this.cluster.nats!.urls[HOME]!).port) + 2
    return (await (await fetch(`http://${ZONE.host}:${monitor}/jsz?streams=true`)).json()) as JetStreamReport
  }

  #processesOf(site: number): Server[] {
    const { servers, storage, etcd, nats } = this.cluster
    return [servers, storage, etcd.members, nats!.servers].map(kind => kind[site]!)
  }
}

/** A simulated API server. It has the real assembly and pipeline, and requests reach it without sockets. */

import { EventEmitter } from 'node:events'
import type { Socket } from 'node:net'
import { Shutdown } from '../../../server/base/async/shutdown.ts'
import type { Clock } from '../../../server/base/clock.ts'
import type { ClusterStatus } from '../../../server/cluster/controller/cluster-status.ts'
import { LeaderElection } from '../../../server/cluster/controller/leader-election.ts'
import { ProblemMonitor } from '../../../server/cluster/controller/problem-monitor.ts'
import { readClusterStatus } from '../../../server/cluster/controller/read-status.ts'
import type { RebalanceIntervals } from '../../../server/cluster/controller/rebalance/rebalancer.ts'
import { beginResharding, type Cuts } from '../../../server/cluster/controller/resharding/resharding.ts'
import { Insights } from '../../../server/cluster/router/contributor-insights.ts'
import { ClockExchange } from '../../../server/cluster/rpc/clock-exchange.ts'
import { PartitionDirectory } from '../../../server/cluster/rpc/directory.ts'
import { remoteReporters } from '../../../server/cluster/rpc/node-client.ts'
import { nodeProbes } from '../../../server/cluster/rpc/node-probes.ts'
import { SymptomReporter } from '../../../server/cluster/state/health/symptoms.ts'
import { DEFAULT_POOL } from '../../../server/cluster/state/records.ts'
import { overNodes } from '../../../server/cluster/state/tables/placement.ts'
import type { TableRecord } from '../../../server/data/model/table.ts'
import { reportPublisher } from '../../../server/gateway/admission/exchange.ts'
import { type AssembledApi, assembleApi, type ProcessGroup } from '../../../server/main/api/assemble.ts'
import { controllerTasks } from '../../../server/main/api/controller-tasks.ts'
import { peersOf } from '../../../server/main/api/routing.ts'
import type { TableKeys } from '../../../server/ports/encryption/table-keys.ts'
import { CONTROLLER_ELECTION } from '../../../server/ports/metadata/keys.ts'
import type { ObjectStore } from '../../../server/ports/objects/objects.ts'
import * as streamsOperations from '../../../server/services/streams/api/operations.ts'
import type { Telemetry } from '../../../server/telemetry/telemetry.ts'
import { AwkwardStore } from '../../helpers/awkward-objects.ts'
import type { Process } from '../environment/process.ts'
import { askerOf } from '../environment/rpc.ts'
import { parallelismOf } from '../jobs.ts'
import type { World } from '../world.ts'
import { baseOf, REALM } from './base.ts'

// biome-ignore lint/suspicious/noExplicitAny: answers are JSON, looked into by checks alone.
export type Json = any

export type ServerRole = {
  process: Process
  clock: Clock
  started: Promise<void>
  superseded?: Promise<void>
  isUp(): boolean
  leaseId(): string | undefined
  /** Handles one request, from JSON to JSON. */
  request(operation: string, input: object): Promise<Json>
  /** Handles a request with any target, and returns errors as they are sent. */
  send(target: string, input: object): Promise<{ status: number; answer: Json }>
  /** The backup store as this server's jobs read it, and the keys for its log entries. */
  backupStore(): { objects: ObjectStore; keys: TableKeys | undefined }
  status(): Promise<ClusterStatus>
  /** Starts a split or merge, as the controller does. */
  reshard(table: string, choose: (table: TableRecord) => Cuts | undefined): Promise<void>
}

/** The intervals are short because runs are short. */
const PACES: RebalanceIntervals = { busyMs: 200, idleMs: 1000, steadyMs: 1000, joinAgainMs: 5000, leadAgainMs: 2000 }

/** Faults start the splits and merges, so the policy never runs. */
const OPTIONS = { dataDir: undefined, growthMs: 2 ** 30, splitBytes: 0, splitRate: 0 }

const STREAMS = new Set(Object.values(streamsOperations).map(({ name }) => name))

const UNVERIFIED = {
  authorization: 'AWS4-HMAC-SHA256 Credential=a/20000101/test/dynamodb/aws4_request, SignedHeaders=host, Signature=0',
  'x-amz-date': '20000101T000000Z',
  'content-type': 'application/x-amz-json-1.0',
}

export function startServer(process: Process, world: World): ServerRole {
  const base = baseOf(process, world)
  const { metadata, clock } = base
  const { partitions, replicas, repairAfterMs, region, roundTripMs } = world.options
  const aroundObjects = () => new AwkwardStore(world.options.seed, world.objects)
  const parallelism = world.options.jobs && parallelismOf(process, world.options.jobs)
  const options = {
    ...OPTIONS,
    aroundObjects,
    parallelism,
    region: base.realm.region,
    replicationTiming: region?.timing,
  }
  const client = askerOf(process, world.network, world.asked)
  const nothing = { leader: () => undefined }
  const leaders = new PartitionDirectory({ metadata, client, clock, zone: 'zone of n0', here: nothing })
  const routing = {
    leaders,
    peers: peersOf(base, partition => leaders.find(partition)),
    placement: overNodes(metadata, replicas, partitions),
    indexWaitMs: 0,
    metrics: () => [],
  }
  const unused = () => Promise.reject(new Error('the simulation reads no pages'))
  const group: ProcessGroup = {
    isMain: true,
    inMain: (_, task) => task,
    synchronize: async () => {},
    reportCapacity: reportPublisher(base),
    insights: new Insights(clock),
    recordHistory() {},
    insightsWindows: unused,
    readHistory: unused,
    readCallers: unused,
    metricsText: unused,
    clusterStatus: unused,
    writeOutput: unused,
  }
  const causes = new Map<string, unknown>()
  let api: AssembledApi
  let requests = 0
  const start = async () => {
    if (base.guard) await base.guard.start().then(() => base.guard!.found)
    await base.leaseKeeper.start()
    await base.encryption?.start()
    await leaders.start()
    await new ClockExchange({ ...base, client, directory: leaders }).start()
    // Without keys, the catalog creates tables in clear text. The controller encrypts them later.
    const lacksKeys = world.options.encryption?.isLate || world.options.upgrade?.isOld(process)
    const own = lacksKeys ? { ...base, encryption: undefined } : base
    const reporters = remoteReporters(client)
    const deps = {
      routing,
      reporters,
      group,
      isReady: () => true,
      connections: async () => 0,
      regions: region?.regionsOf(process),
    }
    api = await assembleApi(own, options, deps, new Shutdown())
    keepCauses(api.telemetry, causes)
    const intervals = world.options.isUnhurried ? undefined : PACES
    const controller = { placement: { pool: DEFAULT_POOL, replicas, partitions }, repairAfterMs, intervals }
    const problems = new ProblemMonitor({ ...base, reporters })
    const tasks = await controllerTasks(base, options, { routing, reporters, controller, api, problems })
    await new LeaderElection({ ...base, name: process.name }, CONTROLLER_ELECTION, tasks).start()
    base.leaseKeeper.eventLoop.start()
    new SymptomReporter(base, nodeProbes({ ...base, client, directory: leaders, roundTripMs }), () => ({
      server: process.name,
    })).start()
  }
  const send = async (target: string, input: object) => {
    const id = String(requests++)
    const headers = { ...UNVERIFIED, 'x-amz-target': target }
    const body = Buffer.from(JSON.stringify(input))
    const socket = new EventEmitter() as Socket
    const reply = await api.app.api({ method: 'POST', url: '/', headers, rawHeaders: [], body, socket }, id)
    reply.onSent?.()
    return { id, status: reply.status, answer: JSON.parse(reply.body.toString() || '{}') }
  }
  const request = async (name: string, input: object) => {
    const service = `DynamoDB${STREAMS.has(name) ? 'Streams' : ''}_20120810`
    const { id, status, answer } = await send(name.includes('.') ? name : `${service}.${name}`, input)
    if (status !== 200) throw causes.get(id)
    return answer
  }
  const reshard = async (table: string, choose: (table: TableRecord) => Cuts | undefined) => {
    await api.tables.of(REALM.account).change(table, (current, now) => {
      const cuts = choose(current)
      return (cuts && beginResharding(current, cuts, () => process.identities.uuid(), now)) ?? current
    })
  }
  let isUp = false
  const started = start().then(() => {
    isUp = true
  })
  const backupStore = () => ({ objects: api.stores.objects, keys: base.encryption })
  const status = () => readClusterStatus({ ...base, reporters: remoteReporters(client) })
  const { superseded } = base.guard ?? {}
  return {
    process,
    clock: base.clock,
    started,
    superseded,
    isUp: () => isUp,
    leaseId: () => base.leaseKeeper.lease?.id,
    request,
    send,
    backupStore,
    status,
    reshard,
  }
}

/** Clients get the error that was thrown, so that they can tell a bug from the effect of a fault. */
function keepCauses(telemetry: Telemetry, causes: Map<string, unknown>): void {
  const begin = telemetry.begin.bind(telemetry)
  telemetry.begin = (operation, id, ...rest) => {
    const meter = begin(operation, id, ...rest)
    const failed = meter.failed.bind(meter)
    meter.failed = (error, cause) => {
      causes.set(id, cause)
      failed(error, cause)
    }
    return meter
  }
}

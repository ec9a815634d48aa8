/** The functions that the main process and its children call on each other. Both always run the same version. */

import type { Socket } from 'node:net'
import type { Channel } from '../../base/threads/channel.ts'
import type { Outage } from '../../cluster/controller/causes.ts'
import type { InsightsEvent, InsightsTarget, InsightsWindow } from '../../cluster/router/contributor-insights.ts'
import type { Tls } from '../../cluster/rpc/tls.ts'
import type { EtcdSpace } from '../../ports/etcd/space.ts'
import type { Commit, MetadataChange, MetadataEntry } from '../../ports/metadata/metadata.ts'
import type { ObjectEntry } from '../../ports/objects/objects.ts'
import type { CallerReader, HistoryReader } from '../../telemetry/history/cluster-history.ts'
import type { HistoryStep } from '../../telemetry/history/sampler.ts'
import type { MetricValues } from '../../telemetry/merged-metrics.ts'
import type { Load, StorageLoad } from './load.ts'

export type ChildRole = 'request' | 'storage'
export type LogLevel = 'debug' | 'info' | 'warn' | 'error'

export type MainFunctions = {
  settings(): { role: ChildRole; options: object; logLevels: LogLevel[] }
  ready(): void
  log(level: LogLevel, fields: object, message: string): void

  // Only request processes call the rest.
  get(key: string): Promise<MetadataEntry | undefined>
  list(prefix: string): Promise<MetadataEntry[]>
  commit(commit: Commit): Promise<boolean>
  space(): Promise<EtcdSpace | undefined>
  isLost(): boolean
  watch(id: number, prefix: string): Promise<void>
  unwatch(id: number): void
  synchronize(): Promise<void>
  metricsText(): Promise<string>
  writeOutput(text: string): Promise<void>
  outages(): Promise<Outage[]>
  clusterStatus(): Promise<string>
  reportCapacity(member: string, report: string): Promise<void>
  recordInsights(events: InsightsEvent[]): void
  insightsWindows(target: InsightsTarget): Promise<InsightsWindow[]>
  recordHistory(step: HistoryStep): void
  readHistory: HistoryReader
  readCallers: CallerReader
  runTask(name: string, argument: string): void
  getObject(name: string): Promise<Uint8Array>
  listObjects(prefix: string): Promise<ObjectEntry[]>
}

export type ChildFunctions = {
  ping(): void
  metrics(): Promise<MetricValues>
  /** Finishes the work in progress. The child then waits until the main process ends it. */
  stop(): Promise<void>
  accept(socket: Socket): void

  // Only storage processes offer these.
  /** Serves the oldest accepted socket, which the main process has now closed. */
  serveAccepted(): void
  storageLoad(): StorageLoad
  release(partition: string): Promise<boolean>
  adopt(partitions: string[]): Promise<void>

  // Only request processes offer these.
  shed(connections: number): void
  load(): Promise<Load>
  changed(watch: number, changes: MetadataChange[]): void
  flushInsights(): void
  renewTls(tls: Tls): void
}

export type ChannelToChild = Channel<ChildFunctions, MainFunctions>
export type ChannelToMain = Channel<MainFunctions, ChildFunctions>

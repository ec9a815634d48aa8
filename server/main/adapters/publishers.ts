/** Assembles the publishing of changes to NATS on a storage node. */

import type { Shutdown } from '../../base/async/shutdown.ts'
import { FatalError } from '../../base/fatal-error.ts'
import type { Common } from '../../gateway/service.ts'
import type { NatsPlace } from '../../ports/nats/link.ts'
import { NatsLink } from '../../ports/nats/link.ts'
import { ChannelCleanup } from '../../services/streams/publish/channel-cleanup.ts'
import { NatsBus } from '../../services/streams/publish/nats/bus.ts'
import type { PublishedLeader } from '../../services/streams/publish/publisher.ts'
import { Publishers } from '../../services/streams/publish/publishers.ts'
import { StreamCache } from '../../services/streams/publish/stream-cache.ts'

export type PublishOptions = NatsPlace & {
  /** The prefix of streams and subjects. */
  prefix: string
  /** The number of replicas of each JetStream stream. */
  replicas: number
  /** NATS keeps changes this long. Partitions keep unpublished changes for `limitHours`. */
  retentionHours: number
  /** The size limit for the published changes of all tables together. */
  retentionMb?: number
  limitHours: number
  /** Whether changes are encrypted with the keys of their tables, so that only the NATS port can read them. */
  isEncrypted?: boolean
}

export type StartedPublishing = {
  publishing: Publishers
  limitMs: number
  /** Returns the consumers that have missed changes of a partition's table, if this node leads the partition. */
  gaps(partition: string): string[] | undefined
  start(): Promise<void>
}

/** `leader` finds the partitions that this node leads. */
export type PreparePublishing = (
  leader: (partition: string) => PublishedLeader | undefined,
  shutdown: Shutdown,
) => StartedPublishing

const HOUR_MS = 3_600_000
const MB = 1_000_000

/** Publishing starts even if NATS is unreachable. Errors: FatalError. */
export function publisherTo(base: Common, options: PublishOptions): PreparePublishing {
  if (options.isEncrypted && !base.encryption?.isEnabled)
    throw new FatalError(
      '--changes-encrypt needs --encryption-key-file, --encryption-vault-url or --encryption-kms-key.',
    )
  return (leader, shutdown) => prepare(base, options, leader, shutdown)
}

function prepare(
  { metadata, realm, clock, logger, encryption }: Common,
  options: PublishOptions,
  leader: (partition: string) => PublishedLeader | undefined,
  shutdown: Shutdown,
): StartedPublishing {
  const { prefix, replicas, retentionHours, retentionMb = Number.POSITIVE_INFINITY, limitHours } = options
  const retentionMs = retentionHours * HOUR_MS
  const link = new NatsLink(options, clock, err => logger.warn({ err }, 'cannot connect to the NATS of the changes'))
  const bus = new NatsBus(link, { replicas })
  shutdown.add(() => bus.close())
  const streams = new StreamCache(metadata, realm, clock)
  const cipher = encryption?.settings.outputKeys?.[0]
  const publishing = new Publishers({
    metadata,
    bus,
    cipher,
    tableKeys: options.isEncrypted ? encryption : undefined,
    streams,
    leader,
    realm,
    prefix,
    retentionMs,
    clock,
    logger,
  })
  const publishesTo = (stream: string) => publishing.publishesTo(stream)
  const limits = { maxBytes: retentionMb * MB, retentionMs }
  const cleanup = new ChannelCleanup({ bus, streams, publishesTo, prefix, ...limits, clock, logger })
  const gaps = (partition: string) => cleanup.gaps.get(publishing.streamOf(partition) ?? '')
  const start = async () => {
    shutdown.add(() => streams.stop())
    await streams.start()
    shutdown.add(() => publishing.stop())
    await publishing.start()
    shutdown.add(() => cleanup.stop())
    cleanup.start()
  }
  return { publishing, limitMs: limitHours * HOUR_MS, gaps, start }
}

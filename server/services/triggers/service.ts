/** Assembles the trigger API and this process's trigger runner. */
import { systemRandom } from '../../base/random.ts'
import type { Shutdown } from '../../base/shutdown.ts'
import type { Streams } from '../../cluster/router/streams.ts'
import { DEFAULT_ACCOUNT } from '../../data/model/account.ts'
import type { Common } from '../../main/common.ts'
import type { NatsPlace } from '../../ports/nats/link.ts'
import type { Definition } from '../../telemetry/definition.ts'
import { type Messenger, TargetClient } from './call/caller.ts'
import { triggerMetrics } from './metrics.ts'
import { Runner } from './runner.ts'
import type { TriggerTarget } from './targets.ts'
import { TriggerCache } from './trigger-cache.ts'
import { ClusterTriggers, type Triggers } from './triggers.ts'

export type TriggerOptions = {
  /** The URL of a Lambda Invoke API. */
  functionEndpoint?: string
  /** The hosts that webhooks may use: `host`, `host:port` or `*.domain`. */
  triggerHosts?: string[]
  /** The default credentials for signing calls. */
  triggerKeyId?: string
  triggerSecret?: string
  /** The NATS servers for `nats:` targets. Subjects under `prefix` are reserved. */
  triggerNats?: NatsPlace & { prefix: string }
  /** Only under `required` is the default account kept from functions and subjects named after other accounts. */
  auth?: 'open' | 'permissive' | 'required'
}

export type StartedTriggers = {
  servicesOf(account: string): { triggers: Triggers; refusal(target: TriggerTarget): Promise<string | undefined> }
  metrics: Definition[]
}

export async function startTriggers(
  base: Common,
  options: TriggerOptions,
  streamsOf: (account: string) => Streams,
  shutdown: Shutdown,
  runsTriggers = true,
): Promise<StartedTriggers> {
  const { metadata, realm, clock } = base
  const { functionEndpoint, triggerHosts: hosts = [], triggerKeyId: keyId = 'tavola', triggerSecret: secret } = options
  const messenger = await openMessenger(options.triggerNats, base, shutdown)
  const credentials = secret === undefined ? undefined : { keyId, secret }
  const prefix = options.triggerNats?.prefix
  const { region } = realm
  const callerOf = (account: string) => {
    const isRestricted = account !== DEFAULT_ACCOUNT || options.auth === 'required'
    const settings = { functionEndpoint, hosts, prefix, credentials, region }
    return new TargetClient(isRestricted ? { ...settings, account } : settings, messenger, clock)
  }
  const known = await shutdown.start(new TriggerCache(metadata, realm))
  const runner = new Runner({ ...base, triggers: known, streamsOf, callerOf, region, random: systemRandom })
  if (runsTriggers) await shutdown.start(runner)
  return {
    servicesOf: account => ({
      triggers: new ClusterTriggers({ metadata, known, realm: { account, region }, clock, random: systemRandom }),
      refusal: target => callerOf(account).refusal(target),
    }),
    metrics: triggerMetrics(() => runner.counters()),
  }
}

async function openMessenger(
  place: NatsPlace | undefined,
  { clock }: Common,
  shutdown: Shutdown,
): Promise<Messenger | undefined> {
  if (!place) return undefined
  const { NatsLink } = await import('../../ports/nats/link.ts')
  const { NatsMessenger } = await import('./call/nats-messenger.ts')
  const link = new NatsLink(place, clock)
  shutdown.add(() => link.close())
  return new NatsMessenger(link)
}

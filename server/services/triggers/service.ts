/** Delivers the changes of streams to functions. Lambda's event source mappings configure it. */

import { DEFAULT_ACCOUNT } from '../../data/model/account.ts'
import type { RequestContext } from '../../gateway/operation.ts'
import { restJson } from '../../gateway/protocols/rest-json.ts'
import { api, type Server, type StartedService } from '../../gateway/service.ts'
import type { NatsPlace } from '../../ports/nats/link.ts'
import type { TriggerCall } from './api/operation.ts'
import { type Messenger, TargetClient } from './call/caller.ts'
import { triggerMetrics } from './metrics.ts'
import { Runner } from './runner.ts'
import { TriggerCache } from './trigger-cache.ts'
import { ClusterTriggers } from './triggers.ts'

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

const LAMBDA_REST = restJson(
  'lambda',
  /^\/(2015-03-31|2017-03-31\/tags)\//,
  'Of the Lambda API, Tavola serves only event source mappings and their tags.',
)

export async function triggers(server: Server, options: TriggerOptions): Promise<StartedService> {
  const { metadata, realm, clock, random, streamsOf, shutdown } = server
  const { functionEndpoint, triggerHosts: hosts = [], triggerKeyId: keyId = 'tavola', triggerSecret: secret } = options
  const messenger = await openMessenger(options.triggerNats, server)
  const credentials = secret === undefined ? undefined : { keyId, secret }
  const prefix = options.triggerNats?.prefix
  const { region } = realm
  const callerOf = (account: string) => {
    const isRestricted = account !== DEFAULT_ACCOUNT || options.auth === 'required'
    const settings = { functionEndpoint, hosts, prefix, credentials, region }
    return new TargetClient(isRestricted ? { ...settings, account } : settings, messenger, clock)
  }
  const known = await shutdown.start(new TriggerCache(metadata, realm))
  const runner = new Runner({ ...server, triggers: known, callerOf, region })
  if (server.group.isMain) await shutdown.start(runner)
  const callOf = ({ account, meter }: RequestContext): TriggerCall => ({
    triggers: new ClusterTriggers({ metadata, known, realm: { account, region }, clock, random }),
    streams: streamsOf(account),
    refusal: target => callerOf(account).refusal(target),
    region,
    account,
    now: () => clock.now(),
    meter,
  })
  const operations = async () => Object.values(await import('./api/operations.ts'))
  return {
    apis: [api({ protocol: LAMBDA_REST, operations, callOf })],
    metrics: triggerMetrics(() => runner.counters()),
  }
}

async function openMessenger(
  place: NatsPlace | undefined,
  { clock, shutdown }: Server,
): Promise<Messenger | undefined> {
  if (!place) return undefined
  const { NatsLink } = await import('../../ports/nats/link.ts')
  const { NatsMessenger } = await import('./call/nats-messenger.ts')
  const link = new NatsLink(place, clock)
  shutdown.add(() => link.close())
  return new NatsMessenger(link)
}

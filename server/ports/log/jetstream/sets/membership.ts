/**
 * Removes a server from JetStream's membership, through the system account.
 *
 * NATS's metadata leader must not remove itself. In version 2.15, it can stop its Raft node before it has applied the
 * removal. JetStream then stays enabled there without a leader, and answers API requests with an error.
 */
import { connect, type NatsConnection } from '@nats-io/transport-node'
import { retry } from '../../../../base/async/retry.ts'
import { withTimeout } from '../../../../base/async/timeout.ts'
import { type Clock, systemClock } from '../../../../base/clock.ts'
import { FatalError } from '../../../../base/fatal-error.ts'
import { natsTlsOption } from '../../../../base/network/nats-tls.ts'
import { addressOf } from '../../../../base/network/quorum.ts'
import type { NatsOptions } from '../connection.ts'

/** `remover` has the credentials of that user, if it needs any. */
export type RemoverOptions = NatsOptions & { remover?: { password?: string; tls?: NatsOptions['tls'] } }

type Refusal = { err_code: number; description: string }

/** Added servers have this user in their system account. It may only move the metadata leader and remove servers. */
export const REMOVER = 'tavola-remover'
const REQUEST_MS = 3000
/** This leaves time for an election. */
const RETRY_LIMIT_MS = 30_000
/** JetStream's error code for a server that is not a member. */
const NOT_A_MEMBER = 10_044
/** Only the text tells this refusal from that of an unknown server. */
const ALREADY_LEADS = 'is already leader'

/** Removes one of the `leaving` servers. Returns false if it is not a member. Errors: FatalError. */
export function removeMember(
  peer: string,
  leaving: string[],
  options: RemoverOptions & { clock: Clock },
): Promise<boolean> {
  const attempt = async () => {
    const nats = await connectAsRemover(options)
    try {
      await requireLeader(nats, await findRemaining(leaving, options))
      const refusal = await ask(nats, 'SERVER.REMOVE', { peer })
      if (refusal && refusal.err_code !== NOT_A_MEMBER) throw new Error(refusal.description)
      return !refusal
    } finally {
      await nats.close()
    }
  }
  return retry(options.clock, { pauseMs: 500, limitMs: RETRY_LIMIT_MS }, attempt).catch((error: Error) => {
    throw new FatalError(`NATS has not removed ${peer}: ${error.message}. Leave it running, and try again.`)
  })
}

/** Resolves if the server is the metadata leader. Otherwise it starts a transfer of leadership, and rejects. */
async function requireLeader(nats: NatsConnection, preferred: string): Promise<void> {
  const refusal = await ask(nats, 'META.LEADER.STEPDOWN', { placement: { preferred } })
  if (!refusal) throw new Error(`${preferred} has not become the metadata leader`)
  if (!refusal.description.includes(ALREADY_LEADS)) throw new Error(refusal.description)
}

/** Returns the name of the first server that answers and is not leaving. */
async function findRemaining(leaving: string[], { servers, tls }: NatsOptions): Promise<string> {
  const settings = { ...natsTlsOption(servers, tls), timeout: REQUEST_MS, reconnect: false }
  let reason = 'it names only those that leave'
  for (const url of servers) {
    try {
      const nats = await connect({ ...settings, servers: [url] })
      const name = nats.info!.server_name
      await nats.close()
      if (!leaving.includes(name)) return name
    } catch (error) {
      reason = `${url}: ${(error as Error).message}`
    }
  }
  throw new Error(`no remaining server of --nats answers (${reason})`)
}

async function ask(nats: NatsConnection, subject: string, request: object): Promise<Refusal | undefined> {
  const reply = await nats.request(`$JS.API.${subject}`, JSON.stringify(request), { timeout: REQUEST_MS })
  return reply.json<{ error?: Refusal }>().error
}

/**
 * Connects to the system account. The account is checked, because a server may admit the client to another one: it
 * ignores the user's name if it has no users, or if it maps certificates to users. Errors: FatalError.
 */
export async function connectAsRemover({ servers, tls, remover }: RemoverOptions) {
  const identity = { ...natsTlsOption(servers, remover?.tls ?? tls), user: REMOVER, pass: remover?.password ?? '' }
  const settings = { ...identity, timeout: REQUEST_MS, reconnect: false, inboxPrefix: REMOVER }
  const reasons: string[] = []
  for (const url of servers.toReversed()) {
    let nats: NatsConnection | undefined
    try {
      nats = await connect({ ...settings, servers: [url] })
      // The server names the account after its first answer.
      await withTimeout(systemClock, REQUEST_MS, nats.flush())
      if ((nats.info as { acc_is_sys?: boolean }).acc_is_sys) return nats
      throw new Error('it chose another account')
    } catch (error) {
      reasons.push(`${addressOf(url)}: ${(error as Error).message}`)
      await nats?.close()
    }
  }
  throw new FatalError(
    `No server of --nats admits the user ${REMOVER} to its system account (${reasons.join('; ')}). ` +
      'Only added servers have that user. If it needs credentials, set --remover-password-file or --remover-cert.',
  )
}

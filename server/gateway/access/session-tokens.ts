/**
 * A session token carries its whole session, authenticated by a secret in the metadata. Every server and request
 * process can therefore accept it without storing anything. Deleting the secret ends all sessions.
 */

import { createHmac, randomBytes, timingSafeEqual } from 'node:crypto'
import { SECRETS } from '../../ports/metadata/keys.ts'
import type { Metadata } from '../../ports/metadata/metadata.ts'
import { WatchedMap } from '../../ports/metadata/watched-map.ts'
import type { SecretKey } from '../signing/secret-key.ts'
import { getOrCreate } from './accounts.ts'

/** The holder of a token can read these fields, so they contain no secret. Times are epoch milliseconds. */
export type Session = {
  accessKeyId: string
  issuedAt: number
  expiresAt: number
  /** The long-term key that the session descends from. Revoking it ends the session. */
  origin?: { accessKeyId: string; fingerprint: string }
  /** It is absent in sessions from GetSessionToken, which act as the user of `origin`. */
  role?: { arn: string; id: string; sessionName: string }
  policy?: string
  /** Further condition keys in lower case, such as session tags and the claims of a web identity. */
  keys?: Record<string, string>
  /** The subject of the web identity that the session descends from. */
  subject?: string
}

/** A token must fit into the 16 KB that a request's headers may have. */
export const MAX_TOKEN_LENGTH = 8192

const NAME = 'sessions'
const FORMAT = 'v1.'
const MAC_LENGTH = 43

export class SessionTokens {
  readonly #metadata: Metadata
  readonly #secrets = new WatchedMap(SECRETS, ({ value }) => Buffer.from(JSON.parse(value), 'base64'))

  constructor(metadata: Metadata) {
    this.#metadata = metadata
  }

  async start(onChange: () => void): Promise<void> {
    await this.#loadSecret()
    await this.#secrets.start(this.#metadata, onChange)
  }

  stop(): void {
    this.#secrets.stop()
  }

  /** `key` is the long-term key that asks for the session, if there is one. */
  async issue(
    session: Session,
    key?: { accessKeyId: string; secret: SecretKey },
  ): Promise<{ secretAccessKey: string; sessionToken: string }> {
    const secret = this.#secrets.get(NAME) ?? (await this.#loadSecret())
    const origin = key ? { accessKeyId: key.accessKeyId, fingerprint: key.secret.fingerprint(secret) } : session.origin
    const payload = FORMAT + Buffer.from(JSON.stringify({ ...session, origin })).toString('base64url')
    return {
      secretAccessKey: secretAccessKeyOf(secret, payload),
      sessionToken: payload + mac(secret, 'token', payload),
    }
  }

  /** Returns undefined unless this cluster issued the token. It does not check the expiry. */
  open(token: string): { session: Session; secretAccessKey: string } | undefined {
    const secret = this.#secrets.get(NAME)
    if (!secret || !isSessionToken(token) || token.length > MAX_TOKEN_LENGTH) return undefined
    const payload = token.slice(0, -MAC_LENGTH)
    const given = Buffer.from(token.slice(-MAC_LENGTH))
    if (given.length !== MAC_LENGTH || !timingSafeEqual(given, Buffer.from(mac(secret, 'token', payload))))
      return undefined
    const session = JSON.parse(Buffer.from(payload.slice(FORMAT.length), 'base64url').toString())
    return { session, secretAccessKey: secretAccessKeyOf(secret, payload) }
  }

  /** Tells whether the key still has the secret that it had when the session began. */
  isOrigin(session: Session, key: SecretKey): boolean {
    const secret = this.#secrets.get(NAME)
    return secret !== undefined && session.origin?.fingerprint === key.fingerprint(secret)
  }

  async #loadSecret(): Promise<Buffer> {
    return Buffer.from(await getOrCreate(this.#metadata, SECRETS + NAME, randomBytes(32).toString('base64')), 'base64')
  }
}

/** Tells Tavola's tokens from those of AWS, without verifying them. */
export function isSessionToken(token: string | undefined): boolean {
  return token?.startsWith(FORMAT) === true
}

function secretAccessKeyOf(secret: Buffer, payload: string): string {
  return mac(secret, 'key', payload).slice(0, 40)
}

function mac(secret: Buffer, purpose: 'token' | 'key', payload: string): string {
  return createHmac('sha256', secret).update(`${purpose}:${payload}`).digest('base64url')
}

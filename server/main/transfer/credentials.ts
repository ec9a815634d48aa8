/** Chooses the credentials of an endpoint. The AWS SDK's providers are loaded only if they are needed. */

import { FatalError } from '../../base/fatal-error.ts'
import type { Credentials } from '../../gateway/signing/sign.ts'
import { awsRegionOf } from './address.ts'

export type CredentialOptions = {
  url: string
  /** A profile in the AWS configuration files. It takes precedence over everything else. */
  profile?: string
  /** The key for a server other than AWS. Without one, a key is used that any open server accepts. */
  credentials?: Credentials
}

type Provider = () => Promise<Credentials & { expiration?: Date }>

const OPEN_SERVER_KEY = { accessKeyId: 'local', secretAccessKey: 'local' }
const RENEW_BEFORE_MS = 2 * 60_000

/** Returns a function that gives valid credentials, and renews temporary ones. It rejects with a FatalError. */
export function credentialSource(options: CredentialOptions, region: string): () => Promise<Credentials> {
  let provider: Promise<Provider> | undefined
  let current: Promise<Credentials> | undefined
  let renewAt = Number.POSITIVE_INFINITY
  const fetch = async () => {
    renewAt = Number.POSITIVE_INFINITY
    provider ??= providerOf(options, region)
    try {
      const credentials = await (await provider)()
      if (credentials.expiration) renewAt = credentials.expiration.getTime() - RENEW_BEFORE_MS
      return credentials
    } catch (cause) {
      current = undefined
      throw new FatalError(`There are no credentials for ${options.url}: ${(cause as Error).message}`, { cause })
    }
  }
  return () => {
    if (!current || Date.now() > renewAt) current = fetch()
    return current
  }
}

/** The SDK's default chain ends at the instance metadata service, so it is used only for AWS itself. */
async function providerOf({ url, profile, credentials }: CredentialOptions, region: string): Promise<Provider> {
  const clientConfig = { region }
  if (profile !== undefined)
    return (await import('@aws-sdk/credential-provider-ini')).fromIni({ profile, clientConfig, ignoreCache: true })
  if (awsRegionOf(url)) return (await import('@aws-sdk/credential-provider-node')).defaultProvider({ clientConfig })
  return async () => credentials ?? OPEN_SERVER_KEY
}

/** The endpoint that is measured: the check for AWS, its address, and the key that signs the load. */
import { FatalError } from '../../base/fatal-error.ts'
import { readPem } from '../../base/files/text-file.ts'
import type { SigningOptions } from '../../gateway/signing/sign.ts'
import { awsAddressOf } from '../transfer/address.ts'
import { CredentialSource } from '../transfer/credentials.ts'
import type { EndpointOptions } from '../transfer/endpoint.ts'
import type { Address } from './generator/generator.ts'

export type Target = { address: Address; signing(): SigningOptions; close(): void }

/** Temporary credentials can expire during a long run. */
const RENEWAL_MS = 60_000

/** It looks only at the URL, and connects to nothing. Errors: FatalError. */
export async function refuseAws(url: string, isAllowed = false): Promise<void> {
  const plain = new URL(url)
  // A final dot names the same host.
  plain.hostname = plain.hostname.replace(/\.$/, '')
  if (isAllowed || !(await awsAddressOf(plain.href))) return
  throw new FatalError(
    `${url} is DynamoDB on AWS, where every request costs money. Add --aws to accept that, and limit the cost with --rate or --max-rate.`,
  )
}

/** `now` returns the server's time. `warn` is told if the credentials cannot be renewed. */
export async function openTarget(
  options: EndpointOptions,
  now: () => number,
  warn: (line: string) => void,
): Promise<Target> {
  const { hostname, port, protocol } = new URL(options.url)
  const isSecure = protocol === 'https:'
  const ca = options.ca === undefined ? undefined : await readPem(options.ca)
  const region = (await awsAddressOf(options.url))?.Region ?? options.region ?? 'us-east-1'
  const source = new CredentialSource(options)
  let credentials = await source.get(region)
  const renew = () =>
    source.get(region).then(
      renewed => (credentials = renewed),
      (error: Error) => warn(error.message),
    )
  const timer = setInterval(renew, RENEWAL_MS)
  return {
    address: { host: hostname.replace(/^\[|\]$/g, ''), port: Number(port || (isSecure ? 443 : 80)), isSecure, ca },
    signing: () => ({ credentials, region, service: 'dynamodb', now: now() }),
    close: () => clearInterval(timer),
  }
}

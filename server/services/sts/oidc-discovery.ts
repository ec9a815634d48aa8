/** Fetches the name and the public keys of the configured issuer. No URL is ever taken from a client's token. */
import type { JSONWebKeySet } from 'jose'
import { readPem, readToken } from '../../base/files/text-file.ts'
import { getText } from '../../base/network/get-text.ts'
import { outsideAgent } from '../../base/network/proxy.ts'

/** With `tokenFile`, `url` is a Kubernetes API server. */
export type OidcSource = { url: string; caFile?: string; tokenFile?: string }

export type Discovered = { issuer: string; keys: JSONWebKeySet }

const TIMEOUT_MS = 5000
const MAX_MEGABYTES = 1

export async function discover(source: OidcSource): Promise<Discovered> {
  const base = source.url.replace(/\/$/, '')
  const { issuer, jwks_uri } = await getJson<Record<string, unknown>>(
    `${base}/.well-known/openid-configuration`,
    source,
  )
  if (typeof issuer !== 'string') throw new Error('the discovery document names no issuer')
  // Kubernetes advertises an external URL, which pods may not reach and which must not receive our token.
  const keysUrl = source.tokenFile === undefined ? String(jwks_uri) : `${base}/openid/v1/jwks`
  if (base.startsWith('https:') && !keysUrl.startsWith('https:')) throw new Error('jwks_uri is not an HTTPS URL')
  return { issuer, keys: await getJson(keysUrl, source) }
}

/** The files are read for every request, because the kubelet renews them. */
async function getJson<T>(url: string, { caFile, tokenFile }: OidcSource): Promise<T> {
  const ca = caFile && (await readPem(caFile))
  const headers = tokenFile ? { authorization: `Bearer ${await readToken(tokenFile)}` } : {}
  // The Kubernetes API is inside the cluster, so it is never called through a proxy.
  const agent = tokenFile ? false : outsideAgent(url, { timeout: TIMEOUT_MS })
  return JSON.parse(await getText(url, { ca, headers, agent, timeoutMs: TIMEOUT_MS, maxMegabytes: MAX_MEGABYTES }))
}

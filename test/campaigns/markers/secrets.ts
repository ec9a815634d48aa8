/** Creates the secrets that the metadata stores, in the ways of the product, and returns their markers. */
import assert from 'node:assert/strict'
import { once } from 'node:events'
import { existsSync } from 'node:fs'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { pathToFileURL } from 'node:url'
import { untilSuccess } from '../../../scripts/harness/wait.ts'
import { systemClock } from '../../../server/base/clock.ts'
import { silent } from '../../../server/base/logger.ts'
import { operatorCredentials } from '../../../server/gateway/access/accounts.ts'
import {
  type AccessKey,
  ALLOW_ALL,
  DEFAULT_ACCOUNT,
  newAccessKey,
  type UserRecord,
  userKey,
} from '../../../server/gateway/access/records.ts'
import { signRequest } from '../../../server/gateway/signing/sign.ts'
import { openTableKeys } from '../../../server/main/adapters/encryption.ts'
import { SECRETS } from '../../../server/ports/metadata/keys.ts'
import type { Metadata } from '../../../server/ports/metadata/metadata.ts'
import type { Deployment, Site } from './deployment.ts'
import { base64MarkerOf, type Marker, markerOf, textOf } from './markers.ts'

const REGION = 'us-east-1'
const [SIGNING, PASSWORD, QUERY, PATH] = [
  'signing secret of a trigger',
  "password in a trigger's URL",
  "token in the query of a trigger's URL",
  "token in the path of a trigger's URL",
] as const

export const TRIGGER_MARKERS = [SIGNING, PASSWORD, QUERY, PATH].map(kind => markerOf(kind, textOf(kind)))

/**
 * Reads the secret of sessions. In a cluster, it also stores the operator's key and that of a user as the operator does,
 * and returns them as `keys`.
 */
export async function storeSecrets(
  site: Site,
  deployment: Deployment,
): Promise<{ markers: Marker[]; keys: AccessKey[] }> {
  const source = await deployment.openMetadata()
  try {
    const metadata = await viewOf(site, source)
    const sessions: string = JSON.parse((await metadata.get(`${SECRETS}sessions`))!.value)
    assert.equal(Buffer.from(sessions, 'base64').length, 32)
    const keys = site.log === 'local' ? [] : [await operatorCredentials(metadata), await storeUser(metadata)]
    const ofKeys = keys.map(({ secretAccessKey }) => base64MarkerOf('secret key of a stored user', secretAccessKey))
    return { markers: [base64MarkerOf('secret of sessions', sessions), ...ofKeys], keys }
  } finally {
    await source.close()
  }
}

/** Returns the metadata as the operator of the build sees it. A build that does not encrypt secrets has no such view. */
async function viewOf({ main, environment }: Site, metadata: Metadata): Promise<Metadata> {
  const view = new URL('../server/cluster/state/secrets/secret-metadata.ts', pathToFileURL(main))
  if (!existsSync(view)) return metadata
  const { SecretMetadata } = await import(view.href)
  const deps = { metadata, clock: systemClock, logger: silent }
  const options = { encryptionKeyFile: environment.TAVOLA_ENCRYPTION_KEY_FILE, region: REGION }
  return new SecretMetadata({ ...deps, encryption: await openTableKeys(deps, options) })
}

async function storeUser(metadata: Metadata): Promise<AccessKey> {
  const user: UserRecord = { account: DEFAULT_ACCOUNT, name: 'user', keys: [newAccessKey()], policy: ALLOW_ALL }
  const puts = [{ key: userKey(user.account, user.name), value: JSON.stringify(user) }]
  assert.ok(await metadata.commit({ guards: [], puts }))
  return user.keys[0]!
}

/**
 * Creates a trigger with secrets in both its URLs, and resolves when each was called with them. The function fails at
 * first, because failures are logged and stored.
 */
export async function runTrigger(endpoint: string, credentials: AccessKey, EventSourceArn: string): Promise<void> {
  const called = new Set<string>()
  const receiver = createServer((request, response) => {
    const isSigned = request.headers['tavola-signature'] !== undefined
    const hasPassword = request.headers.authorization === `Basic ${btoa(`user:${textOf(PASSWORD)}`)}`
    response.statusCode = called.size === 0 ? 500 : 200
    if (isSigned && hasPassword) called.add(request.url!)
    request.resume().on('end', () => response.end())
  }).listen(0, '127.0.0.1')
  await once(receiver, 'listening')
  const origin = `http://user:${textOf(PASSWORD)}@127.0.0.1:${(receiver.address() as AddressInfo).port}`
  const paths = ['function', 'failures'].map(name => `/${name}/${textOf(PATH)}?token=${textOf(QUERY)}`)
  const body = JSON.stringify({
    EventSourceArn,
    FunctionName: origin + paths[0],
    StartingPosition: 'TRIM_HORIZON',
    MaximumRetryAttempts: 0,
    DestinationConfig: { OnFailure: { Destination: origin + paths[1] } },
    Signing: { Secret: textOf(SIGNING) },
  })
  try {
    const request = { method: 'POST', url: `${endpoint}/2015-03-31/event-source-mappings/`, body }
    const headers = signRequest(request, { credentials, region: REGION, service: 'lambda', now: Date.now() })
    const response = await fetch(request.url, { ...request, headers })
    assert.equal(response.status, 202, await response.text())
    await untilSuccess(() => {
      assert.deepEqual([...called], paths)
      return true
    })
  } finally {
    receiver.close().closeAllConnections()
  }
}

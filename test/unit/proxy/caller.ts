/** Makes the calls that its argument lists, in a process of its own, because Node reads the proxy variables at the start. */
import dns from 'node:dns'
import { once } from 'node:events'
import { readFile } from 'node:fs/promises'
import { get } from 'node:http'
import { systemClock } from '../../../server/base/clock.ts'
import { exemptInternalHosts } from '../../../server/base/network/proxy.ts'
import { systemRandom } from '../../../server/base/random.ts'

export type Job = { calls: [kind: keyof typeof CALLS, url: string][]; caFile: string; tokenFile: string }

const { calls, caFile, tokenFile } = JSON.parse(process.argv[2]!) as Job
const credentials = { accessKeyId: 'test', secretAccessKey: 'test', sessionToken: undefined }
const region = 'us-east-1'

// The names of the mocks lead to loopback and no other name exists, so that no call can leave this machine.
const { lookup } = dns
dns.lookup = ((name: string, ...rest: unknown[]) => {
  if (!/(\.test|\.svc|\.local|^localhost)\.?$/.test(name)) throw new Error(`${name} is not a mock`)
  Reflect.apply(lookup, dns, ['127.0.0.1', ...rest])
}) as typeof lookup

async function putObject(endpoint: string, bytes: number, ca?: string): Promise<void> {
  const { S3Connection, S3ObjectStore } = await import('../../../server/ports/objects/s3/s3.ts')
  const connection = new S3Connection({ endpoint, region, ca, attempts: 1, keys: async () => credentials })
  await new S3ObjectStore(connection, 'bucket', '').put('a b+c', Buffer.alloc(bytes))
}

async function describeKey(endpoint: string, sts?: string): Promise<void> {
  const { KmsKeyProvider } = await import('../../../server/ports/encryption/providers/kms.ts')
  const { fromIni } = await import('@aws-sdk/credential-provider-ini')
  if (sts) process.env.AWS_ENDPOINT_URL_STS = sts
  const own = sts ? fromIni({ profile: 'role' }) : credentials
  await new KmsKeyProvider('key', { endpoint, region, credentials: own }).describe()
}

async function discoverIssuer(url: string, tokenFile?: string): Promise<void> {
  await (await import('../../../server/services/sts/oidc-discovery.ts')).discover({ url, tokenFile })
}

const CALLS = {
  s3: (url: string) => putObject(url, 10),
  upload: (url: string) => putObject(url, 3 << 20),
  trusting: async (url: string) => putObject(url, 10, await readFile(caFile, 'utf8')),
  kms: (url: string) => describeKey(url),
  sts: (url: string) => describeKey(url.replace('//sts.', '//role.'), url),
  issuer: (url: string) => discoverIssuer(url),
  kubernetes: (url: string) => discoverIssuer(url, tokenFile),
  /** The AWS SDK asks for the credentials of an instance like this. */
  instance: async (url: string) => void (await once(get(url), 'response')),
  async vault(url: string) {
    const { VaultKeyProvider } = await import('../../../server/ports/encryption/providers/vault.ts')
    await new VaultKeyProvider({ url, key: 'transit/key', tokenFile, authPath: '' }, systemClock).describe()
  },
  async trigger(url: string) {
    const { post } = await import('../../../server/services/triggers/call/http.ts')
    const answer = await post({ url, headers: {}, body: '', timeoutMs: 20_000, signal: new AbortController().signal })
    if ('reason' in answer) throw new Error(answer.reason)
  },
  async operator(endpoint: string) {
    const { httpApi } = await import('../../../operator/dataplane/http-api.ts')
    const { LocalMetadata } = await import('../../../server/ports/metadata/local/local.ts')
    await httpApi({ endpoint, region, metadata: new LocalMetadata(':memory:', systemRandom) }).cluster()
  },
  async monitor(url: string) {
    const { NatsMonitors } = await import('../../../server/ports/nats/monitors.ts')
    if ((await new NatsMonitors([url], 20_000).read()).length === 0) throw new Error('the monitor does not answer')
  },
}

exemptInternalHosts()
for (const [kind, url] of calls) await CALLS[kind](url)
process.exit(0)

/** The options of authentication, HTTPS and the audit log. */
import { type Command, InvalidArgumentError, type Option } from 'commander'
import { parseNetwork } from '../../../gateway/policy/network.ts'
import { flag, integer, option, url } from './options.ts'

export function accessOptions(command: Command): void {
  const options = [
    option('--auth <mode>', 'open accepts any key, permissive verifies known keys, required refuses all others')
      .choices(['open', 'permissive', 'required'])
      .default(undefined, 'required with --credentials, otherwise open'),
    option('--credentials <file>', 'YAML or JSON file with access keys and roles; it is reloaded when it changes'),
    option('--https-cert <file>', 'PEM file with the certificate for clients; it is reloaded when it changes'),
    option('--https-key <file>', 'PEM file with the key of that certificate'),
    option('--https-client-ca <file>', 'PEM file of the authority whose certificates clients must present'),
    option('--https-port <port>', 'serve HTTPS on this port and keep plain HTTP on --port').argParser(
      integer(1, 65_535),
    ),
    option(
      '--oidc-url <url>',
      'Kubernetes API server or OpenID Connect issuer whose tokens can assume roles',
    ).argParser(url('http:', 'https:')),
    option('--oidc-ca <file>', 'PEM file of the authority that signs the certificate of --oidc-url'),
    option('--oidc-token-file <file>', 'service account token for reading the keys of a Kubernetes API server'),
    option('--oidc-audience <name>', 'audience that web identity tokens must have').default(undefined, 'tavola'),
    metricsTokenOption(),
    option('--trusted-proxies <cidrs>', 'comma-separated networks whose X-Forwarded-For header is trusted').argParser(
      networks,
    ),
    option('--bucket-owners <pairs>', 'comma-separated bucket=account pairs for exports and imports').argParser(
      bucketOwners,
    ),
    option('--audit-log <file>', 'file for the audit log as JSON lines, or - for standard output'),
    option('--audit-nats [yes]', 'publish the audit log on the servers of --nats').argParser(flag),
    option('--audit-events <level>', 'allowed requests that are audited; refusals always are')
      .choices(['control', 'writes', 'all'])
      .default(undefined, 'all'),
  ]
  for (const each of options) command.addOption(each)
}

export function metricsTokenOption(): Option {
  return option('--metrics-token-file <file>', 'file with the bearer token that gives access to /metrics')
}

function networks(text: string): string[] {
  const list = text.split(',').map(entry => entry.trim())
  if (list.every(parseNetwork)) return list
  throw new InvalidArgumentError('They must be IP addresses or CIDR ranges.')
}

function bucketOwners(text: string): [string, string][] {
  return text.split(',').map(pair => {
    const [, bucket, account] = /^([\w.-]+)=(\d{12})$/.exec(pair.trim()) ?? []
    if (!bucket || !account) throw new InvalidArgumentError('Each pair must have the form bucket=123456789012.')
    return [bucket.toLowerCase(), account]
  })
}

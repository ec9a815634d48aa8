/** The parsers of option values. They throw InvalidArgumentError. */
import { fileURLToPath } from 'node:url'
import { InvalidArgumentError } from 'commander'
import { parseNetwork } from '../../../data/policy/network.ts'
import { isContainerName, isGoogleBucketName } from '../../../ports/objects/cloud/bucket-names.ts'

const MAX_PROCESSES = 256
export const NO_ZONE = 'zone'

export const port = integer(1, 65_535)
export const httpUrl = url('http:', 'https:')
export const httpUrls = urls('http:', 'https:')
export const natsUrls = urls('nats:', 'tls:')
export const natsUrlsOrNone = (text: string): string[] => (text === 'none' ? [] : natsUrls(text))

/** Parses a switch, which has a value in the environment and in a file. */
export function flag(text: string): boolean {
  const value = text.toLowerCase()
  if (['yes', 'true', 'on', '1'].includes(value)) return true
  if (['no', 'false', 'off', '0', ''].includes(value)) return false
  throw new InvalidArgumentError('It must be yes or no.')
}

export function integer(min: number, max: number): (text: string) => number {
  return text => {
    const value = /^\d+$/.test(text) ? Number(text) : Number.NaN
    if (!(value >= min && value <= max))
      throw new InvalidArgumentError(`It must be a whole number from ${min} to ${max}.`)
    return value
  }
}

export function processCount(text: string): number | 'auto' {
  if (text === 'auto') return text
  if (/^[1-9]\d*$/.test(text) && Number(text) <= MAX_PROCESSES) return Number(text)
  throw new InvalidArgumentError(`It must be auto or a whole number from 1 to ${MAX_PROCESSES}.`)
}

export function region(text: string): string {
  if (!/^[a-z0-9-]{1,64}$/.test(text))
    throw new InvalidArgumentError('It must consist of lower-case letters, digits and dashes.')
  return text
}

export function name(text: string): string {
  if (!/^[A-Za-z0-9][A-Za-z0-9-]{0,62}$/.test(text))
    throw new InvalidArgumentError('It must consist of letters, digits and dashes.')
  return text
}

/** Kubernetes passes an empty text if the node has no zone. */
export function zone(text: string): string {
  return text === '' ? NO_ZONE : name(text)
}

export function jsonObject(text: string): { [name: string]: unknown } {
  try {
    const value: unknown = JSON.parse(text)
    if (typeof value === 'object' && value !== null && !Array.isArray(value)) return { ...value }
  } catch {}
  throw new InvalidArgumentError('It must be a JSON object.')
}

export function words(text: string): string[] {
  return text
    .split(',')
    .map(word => word.trim())
    .filter(word => word !== '')
}

function url(...protocols: string[]): (text: string) => string {
  const several = urls(...protocols)
  return text => {
    const [first = '', ...more] = several(text)
    if (more.length > 0) throw new InvalidArgumentError('It must be one URL.')
    return first
  }
}

function urls(...protocols: string[]): (text: string) => string[] {
  return text => {
    const urls = text.split(',').map(url => url.trim())
    for (const url of urls)
      if (!URL.canParse(url) || !protocols.includes(new URL(url).protocol))
        throw new InvalidArgumentError(`They must be URLs that begin with ${protocols.join('// or ')}//.`)
    return urls
  }
}

/** Returns the origins as browsers send them. */
export function origins(text: string): string[] {
  return words(text).map(word => {
    const url = word.includes('*') ? undefined : URL.parse(word)
    if (url?.host && ['', '/'].includes(url.pathname)) return `${url.protocol}//${url.host}`
    throw new InvalidArgumentError('Each must be one origin, such as https://app.example:3000, without * or a path.')
  })
}

export function hostNames(text: string): string[] {
  return words(text).map(word => {
    const name = /[*/]/.test(word) ? undefined : URL.parse(`http://${word}`)?.hostname
    if (name) return name
    throw new InvalidArgumentError('Each must be one name, such as dynamodb.test, without * or a scheme.')
  })
}

export function store(text: string): string {
  if (isFolder(text) || /^s3:\/\/[^/]/.test(text)) return text
  const [, scheme, bucket = '', prefix = ''] = /^(azure|gs):\/\/([^/]+)(.*)$/s.exec(text) ?? []
  if (!scheme)
    throw new InvalidArgumentError(
      'It must be file:///folder, s3://bucket/prefix, azure://container/prefix or gs://bucket/prefix.',
    )
  if (scheme === 'azure' && !isContainerName(bucket))
    throw new InvalidArgumentError(
      'A container has 3 to 63 lower-case letters, digits and single dashes. The account belongs in --azure-account.',
    )
  if (scheme === 'gs' && !isGoogleBucketName(bucket))
    throw new InvalidArgumentError('A bucket has at least 3 lower-case letters, digits, dots, dashes and underscores.')
  if (/^(\/[\w.=-]*[\w=-])*\/?$/.test(prefix)) return text
  throw new InvalidArgumentError(
    'The parts of the prefix must have only letters, digits and . _ = -, and no final dot.',
  )
}

export function buckets(text: string): string {
  if (isFolder(text) || text.startsWith('s3:') || /^(azure|gs):(\/\/)?$/.test(text)) return text
  throw new InvalidArgumentError('It must be file:///folder, s3:, azure: or gs:.')
}

export function azureAccount(text: string): string {
  if (/^[a-z0-9]{3,24}$/.test(text)) return text
  throw new InvalidArgumentError('It must have 3 to 24 lower-case letters and digits.')
}

/** `file://folder` is refused because it names a host. */
function isFolder(text: string): boolean {
  try {
    fileURLToPath(text)
    return true
  } catch {
    return false
  }
}

export function uuid(text: string): string {
  if (/^[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}$/i.test(text)) return text.toLowerCase()
  throw new InvalidArgumentError('It must be a UUID.')
}

export function networks(text: string): string[] {
  const list = text.split(',').map(entry => entry.trim())
  if (list.every(parseNetwork)) return list
  throw new InvalidArgumentError('They must be IP addresses or CIDR ranges.')
}

export function bucketOwners(text: string): [string, string][] {
  return text.split(',').map(pair => {
    const [, bucket, account] = /^([\w.-]+)=(\d{12})$/.exec(pair.trim()) ?? []
    if (!bucket || !account) throw new InvalidArgumentError('Each pair must have the form bucket=123456789012.')
    return [bucket.toLowerCase(), account]
  })
}

/** Collects the values of an option that can be repeated. */
export function repeated(text: string, earlier: string[] = []): string[] {
  return [...earlier, text]
}

/** Collects the values of a repeatable option of the form NAME=VALUE. */
export function namedValues(text: string, earlier: [string, string][] = []): [name: string, value: string][] {
  const end = text.indexOf('=')
  if (end < 1) throw new InvalidArgumentError('It must be NAME=VALUE.')
  return [...earlier, [text.slice(0, end), text.slice(end + 1)]]
}

/** Returns epoch milliseconds. The zone is required, because the command often runs in a pod. */
export function isoTime(text: string): number {
  const time = /^\d{4}-\d\d-\d\dT[\d:.]+(Z|[+-]\d\d:\d\d)$/.test(text) ? Date.parse(text) : Number.NaN
  if (Number.isNaN(time)) throw new InvalidArgumentError('It must be a time with a zone, such as 2027-01-15T09:30:00Z.')
  return time
}

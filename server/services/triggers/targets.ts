/**
 * Parses the targets and failure destinations of triggers: a function name or ARN, `https://host/path`,
 * `cloudevents+https://host/path`, `cloudevents-binary+https://host/path`, or `nats:subject`. Pure.
 */
import { DEFAULT_ACCOUNT } from '../../data/model/account.ts'

export type TriggerTarget =
  /** A function is called through the Lambda Invoke API at the configured endpoint. */
  | { kind: 'lambda'; name: string; qualifier: string | undefined }
  | { kind: 'webhook'; url: string }
  | { kind: 'cloudevents'; url: string; binary: boolean }
  | { kind: 'nats'; subject: string }

const FUNCTION =
  /^(?:arn:aws[a-zA-Z-]*:lambda:)?(?:[a-z]{2}(?:-gov)?-[a-z]+-\d:)?(?:\d{12}:)?(?:function:)?([a-zA-Z0-9_-]{1,140})(?::(\$LATEST|[a-zA-Z0-9_-]{1,128}))?$/
const URL_TARGET = /^(cloudevents\+|cloudevents-binary\+)?(https?:\/\/.+)$/
const LATEST = '$LATEST'
const TAVOLA = 'tavola'
const SUBJECT = /^nats:([^\s.*>]+(?:\.[^\s.*>]+)*)$/

/** Returns undefined for an invalid target. */
export function parseTarget(text: string): TriggerTarget | undefined {
  const [, scheme, url] = URL_TARGET.exec(text) ?? []
  if (url !== undefined) {
    if (!URL.canParse(url)) return undefined
    return scheme === undefined
      ? { kind: 'webhook', url }
      : { kind: 'cloudevents', url, binary: scheme.includes('binary') }
  }
  const subject = SUBJECT.exec(text)?.[1]
  if (subject !== undefined) return { kind: 'nats', subject }
  const [, name, qualifier] = FUNCTION.exec(text) ?? []
  return name === undefined ? undefined : { kind: 'lambda', name, qualifier }
}

/** Returns the same key for all spellings of a target. */
export function targetKey(text: string): string {
  const target = parseTarget(text)
  switch (target?.kind) {
    case 'lambda': {
      const { name, qualifier = LATEST } = target
      return qualifier === LATEST ? name : `${name}:${qualifier}`
    }
    case 'webhook':
    case 'cloudevents':
      return text.slice(0, -target.url.length) + new URL(target.url).href
    default:
      return text
  }
}

/** Reports whether a subject belongs to Tavola or to NATS itself. `prefix` is the cluster's prefix. */
export function isReserved(subject: string, prefix?: string): boolean {
  const [first = ''] = subject.split('.')
  return /^[$_]/.test(first) || first === TAVOLA || first === prefix
}

/**
 * All accounts share one function endpoint and one NATS, so a name says whose it is: a function ends with `-<account>`,
 * and a subject begins with `<account>.`. All other names belong to the default account.
 */
export function ownerOf(target: Extract<TriggerTarget, { kind: 'lambda' | 'nats' }>): string {
  const match = target.kind === 'lambda' ? /-(\d{12})$/.exec(target.name) : /^(\d{12})\./.exec(target.subject)
  return match?.[1] ?? DEFAULT_ACCOUNT
}

/** `host`, `host:port` or `*.domain`. */
export type HostRule = string

export function isAllowedUrl(url: string, rules: HostRule[]): boolean {
  const { protocol, hostname, port } = new URL(url)
  const bare = hostname.replace(/^\[|\]$/g, '')
  // A parsed URL omits the default port.
  const host = `${hostname}:${port || (protocol === 'https:' ? 443 : 80)}`
  return rules
    .map(rule => rule.toLowerCase())
    .some(rule => (rule.startsWith('*.') ? bare.endsWith(rule.slice(1)) : [bare, hostname, host].includes(rule)))
}

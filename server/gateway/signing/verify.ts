/** Verifies a parsed signature. The caller looks up the secret between `checkScope` and `checkSignature`. */
import { hash } from 'node:crypto'
import { canonicalHash, quickCanonicalHash, type SignedRequest } from './canonical-request.ts'
import type { SecretKey } from './secret-key.ts'
import {
  basicDate,
  checkHostIsSigned,
  incompleteSignature,
  invalidDate,
  invalidSignature,
  SIGNATURE_LENGTH,
  type Signature,
} from './signature.ts'

const MAX_SKEW_MS = 15 * 60_000
const MAX_EXPIRES_SECONDS = 604_800

/**
 * Checks everything that needs no key. With `orNow`, the signature may fit either time.
 * Errors: InvalidSignatureException, IncompleteSignatureException.
 */
export function checkScope(signature: Signature, region: string, service: string, now: number, orNow = now): void {
  const { scope, date } = signature
  const { time, day } = parseDate(date)
  const nearer = Math.abs(time - orNow) < Math.abs(time - now) ? orNow : now
  checkTime(signature, time, Math.floor(nearer / 1000) * 1000)
  let problems = ''
  if (scope.region !== region) problems += 'Credential should be scoped to a valid region. '
  if (scope.service !== service) problems += `Credential should be scoped to correct service: '${service}'. `
  if (scope.day !== day)
    problems += 'Date in Credential scope does not match YYYYMMDD from ISO-8601 version of date from HTTP. '
  if (scope.terminator !== 'aws4_request')
    problems += `Credential should be scoped with a valid terminator: 'aws4_request', not '${scope.terminator}'. `
  if (problems !== '') throw invalidSignature(problems)
  checkHostIsSigned(signature)
}

/** Errors: InvalidSignatureException. */
export function checkSignature(request: SignedRequest, { scope, date, signature }: Signature, key: SecretKey): void {
  const bodyHash = hash('sha256', request.body)
  if (isSameSignature(key.sign(scope, date, quickCanonicalHash(request, scope, bodyHash)), signature)) return
  if (isSameSignature(key.sign(scope, date, canonicalHash(request, scope, bodyHash)), signature)) return
  throw invalidSignature(
    'The request signature we calculated does not match the signature you provided. ' +
      'Check your AWS Secret Access Key and signing method. Consult the service documentation for details.',
  )
}

/** Compares in constant time, without the two buffers that `timingSafeEqual` would need. */
function isSameSignature(expected: string, given: string): boolean {
  if (given.length !== SIGNATURE_LENGTH) return false
  let difference = 0
  for (let i = 0; i < SIGNATURE_LENGTH; i++) difference |= expected.charCodeAt(i) ^ given.charCodeAt(i)
  return difference === 0
}

/** Most requests were signed in the same second as the previous one. */
let lastParsed = { date: '', day: '', time: 0 }

function parseDate(date: string): { day: string; time: number } {
  if (date === lastParsed.date) return lastParsed
  const time = Date.parse(date.replace(/^(....)(..)(..)T(..)(..)/, '$1-$2-$3T$4:$5:'))
  if (Number.isNaN(time)) throw invalidDate(date)
  lastParsed = { date, day: date.slice(0, 8), time }
  return lastParsed
}

function checkTime({ date, expires }: Signature, time: number, now: number): void {
  const lifetime = expires === undefined ? MAX_SKEW_MS : parseLifetime(expires)
  if (time < now - lifetime) {
    const span = lifetime % 60_000 === 0 ? `${lifetime / 60_000} min.` : `${lifetime / 1000} sec.`
    const limit = `${basicDate(now - lifetime)} (${basicDate(now)} - ${span})`
    throw invalidSignature(`Signature expired: ${date} is now earlier than ${limit}`)
  }
  if (time > now + MAX_SKEW_MS) {
    const limit = `${basicDate(now + MAX_SKEW_MS)} (${basicDate(now)} + 15 min.)`
    throw invalidSignature(`Signature not yet current: ${date} is still later than ${limit}`)
  }
}

function parseLifetime(expires: string): number {
  if (/^[1-9]\d*$/.test(expires) && Number(expires) <= MAX_EXPIRES_SECONDS) return Number(expires) * 1000
  throw incompleteSignature(`X-Amz-Expires must be a number of seconds from 1 to ${MAX_EXPIRES_SECONDS}.`)
}

/** Validates and compiles the records of users and roles. Error messages never quote a secret. */
import { hash } from 'node:crypto'
import { type Network, parseNetwork } from '../../data/policy/network.ts'
import { parsePolicy } from '../../data/policy/parse.ts'
import { Pattern } from '../../data/policy/pattern.ts'
import type { Policy, PolicyKind } from '../../data/policy/policy.ts'
import { SecretKey } from '../signing/secret-key.ts'
import { personalTrust } from './administrator-trust.ts'
import {
  ACCOUNT_ID,
  type AccessKey,
  type IdentityRecord,
  idCharacters,
  type RoleRecord,
  roleArn,
  type UserRecord,
  userArn,
} from './records.ts'

export type Identity = {
  account: string
  name: string
  arn: string
  /** The unique ID, which begins with `AIDA` for users and `AROA` for roles. */
  id: string
  policy: Policy | undefined
  networks: Network[]
  tags: Record<string, string>
  isAdministrator: boolean
  /** The record without its secrets. */
  description: IdentityRecord & { arn: string }
}

export type UserKey = { accessKeyId: string; secret: SecretKey; expiresAt: number }
export type User = Identity & { keys: UserKey[] }

export type Role = Identity & {
  trustPolicy: Policy | undefined
  /** The part of the trust policy that applies to keys and sessions that are not administrators. */
  tenantTrustPolicy: Policy | undefined
  /** They match the `sub` claims of the trusted service accounts. */
  subjects: Pattern[]
  maxSessionSeconds: number
}

const MAX_LIST_LENGTH = 256
export const MAX_TAGS = 50

/** Errors: an Error whose message names the invalid field. */
export function compileUser(record: UserRecord): User {
  const arn = userArn(record.account, record.name)
  const keys = listOf(record.keys, 'keys').map(compileKey)
  const description = {
    ...record,
    arn,
    keys: record.keys.map(({ accessKeyId, expiresAt }) => ({ accessKeyId, expiresAt })),
  }
  return { ...compileIdentity(record), arn, id: uniqueId('AIDA', arn), keys, description }
}

/** Errors: an Error whose message names the invalid field. */
export function compileRole(record: RoleRecord): Role {
  const { maxSessionSeconds = 3600 } = record
  const arn = roleArn(record.account, record.name)
  check(
    Number.isInteger(maxSessionSeconds) && maxSessionSeconds >= 3600 && maxSessionSeconds <= 43_200,
    'maxSessionSeconds must be a whole number from 3600 to 43200',
  )
  const trustPolicy = compilePolicy(record.trustPolicy, 'trust', 'trustPolicy')
  return {
    ...compileIdentity(record),
    arn,
    id: uniqueId('AROA', `${arn} ${record.uid}`),
    trustPolicy,
    tenantTrustPolicy:
      trustPolicy && record.administrator
        ? compilePolicy(personalTrust(record.trustPolicy), 'trust', 'trustPolicy')
        : trustPolicy,
    subjects: listOf(record.serviceAccounts, 'serviceAccounts').map(subjectPattern),
    maxSessionSeconds,
    description: { ...record, arn },
  }
}

function compileIdentity(record: IdentityRecord): Omit<Identity, 'arn' | 'id' | 'description'> {
  const { account, name, tags = {}, administrator = false } = record
  check(isText(account, ACCOUNT_ID), 'account must be a string of 12 digits')
  check(isText(name, /^[\w+=,.@-]{1,320}$/), 'name must have 1 to 320 letters, digits or characters of _+=,.@-')
  check(typeof administrator === 'boolean', 'administrator must be true or false')
  check(areTags(tags), `tags must map at most ${MAX_TAGS} keys of up to 128 characters to strings of up to 256`)
  const networks = listOf(record.sourceNetworks, 'sourceNetworks').map((text, i) => {
    const network = parseNetwork(String(text))
    check(network !== undefined, `sourceNetworks[${i}] must be an IP address or a CIDR range`)
    return network
  })
  const policy = compilePolicy(record.policy, 'identity', 'policy')
  return { account, name, policy, networks, tags, isAdministrator: administrator }
}

function compileKey({ accessKeyId, secretAccessKey, expiresAt = Number.POSITIVE_INFINITY }: AccessKey): UserKey {
  check(isText(accessKeyId, /^[\w.@-]{1,128}$/), 'accessKeyId must have 1 to 128 letters, digits or characters of _.@-')
  check(isText(secretAccessKey, /^.{1,256}$/), 'secretAccessKey must be one line of 1 to 256 characters')
  check(typeof expiresAt === 'number' && !Number.isNaN(expiresAt), 'expiresAt must be a time')
  return { accessKeyId, secret: new SecretKey(secretAccessKey), expiresAt }
}

function compilePolicy(source: unknown, kind: PolicyKind, field: string): Policy | undefined {
  try {
    return source === undefined ? undefined : parsePolicy(source, kind)
  } catch (error) {
    throw new Error(`${field} is invalid: ${(error as Error).message}`)
  }
}

function subjectPattern(serviceAccount: string): Pattern {
  check(
    isText(serviceAccount, /^[a-z\d*-]{1,63}\/[a-z\d.*-]{1,253}$/),
    'serviceAccounts must have the form namespace/name',
  )
  return new Pattern(`system:serviceaccount:${serviceAccount.replace('/', ':')}`)
}

export function areTags(tags: unknown): boolean {
  if (typeof tags !== 'object' || tags === null || Array.isArray(tags)) return false
  const entries = Object.entries(tags)
  return (
    entries.length <= MAX_TAGS &&
    entries.every(([key, value]) => isText(key, /^.{1,128}$/) && isText(value, /^.{0,256}$/))
  )
}

export function uniqueId(prefix: string, seed: string): string {
  return prefix + idCharacters(hash('sha256', seed, 'buffer').subarray(0, 17))
}

function listOf<T>(list: T[] | undefined, field: string): T[] {
  if (list === undefined) return []
  check(
    Array.isArray(list) && list.length <= MAX_LIST_LENGTH,
    `${field} must be a list of at most ${MAX_LIST_LENGTH} entries`,
  )
  return list
}

function isText(value: unknown, pattern: RegExp): boolean {
  return typeof value === 'string' && pattern.test(value)
}

function check(condition: boolean, message: string): asserts condition {
  if (!condition) throw new Error(message)
}

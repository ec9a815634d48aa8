/** Parses the file of `--credentials`. Errors name the entry and the field, and never quote a secret. */
import { isMapping, parseYaml, Unquoted } from '../../../base/files/yaml.ts'
import { compileRole, compileUser, type Identity, type Role, type User } from '../identities.ts'
import { ALLOW_ALL, DEFAULT_ACCOUNT, type RoleRecord, type UserRecord } from '../records.ts'
import { checkExactPolicies } from '../review.ts'
import { expiryOf } from './expiry.ts'
import { exactPolicy } from './policy-values.ts'

type Fields = Record<string, unknown>
/** Converts a field as it was written into the field of a record. */
type Reader = (value: unknown, field: string) => unknown

const COMMON_FIELDS: Record<string, Reader> = {
  account: accountOf,
  name: texts,
  policy: exactPolicy,
  sourceNetworks: texts,
  tags: texts,
  administrator: plain,
}
const KEY_FIELDS = { accessKeyId: texts, secretAccessKey: texts, expiresAt: expiryOf, ...COMMON_FIELDS }
const ROLE_FIELDS = {
  ...COMMON_FIELDS,
  uid: uidOf,
  trustPolicy: exactPolicy,
  serviceAccounts: texts,
  maxSessionSeconds: plain,
}

/** `text` is YAML or JSON. One invalid entry makes the whole file invalid. */
export function parseCredentials(text: string): { users: User[]; roles: Role[] } {
  const parsed = parseYaml(text)
  // An interrupted write can leave an empty file, which must not revoke every key.
  if (parsed === null) throw new Error('the file is empty. List the keys under accessKeys, or write "accessKeys: []"')
  const file = fieldsOf(parsed, { accessKeys: plain, roles: plain })
  const users = entriesOf(file, 'accessKeys', entry => userOf(fieldsOf(entry, KEY_FIELDS)))
  const roles = entriesOf(file, 'roles', entry => roleOf(fieldsOf(entry, ROLE_FIELDS)))
  if (new Set(users.map(({ keys }) => keys[0]!.accessKeyId)).size < users.length)
    throw new Error('two access keys have the same accessKeyId')
  if (new Set(roles.map(({ arn }) => arn)).size < roles.length)
    throw new Error('two roles of one account have the same name')
  return { users, roles }
}

function userOf({ accessKeyId, secretAccessKey, expiresAt, ...identity }: Fields): User {
  const keys = [{ accessKeyId, secretAccessKey, expiresAt }]
  const defaults = { name: accessKeyId, account: DEFAULT_ACCOUNT, policy: ALLOW_ALL }
  return compileUser({ ...defaults, ...identity, keys } as UserRecord)
}

function roleOf(fields: Fields): Role {
  return compileRole({ uid: 'file', account: DEFAULT_ACCOUNT, ...fields } as RoleRecord)
}

function entriesOf<T extends Identity>(file: Fields, name: string, compile: (entry: unknown) => T): T[] {
  const entries = file[name] ?? []
  if (!Array.isArray(entries)) throw new Error(`${name} must be a list. Begin each entry with a dash`)
  return entries.map((entry, i) => {
    try {
      const identity = compile(entry)
      checkExactPolicies(identity.description)
      return identity
    } catch (error) {
      throw new Error(`${name}[${i}]: ${(error as Error).message}`)
    }
  })
}

/** Unknown fields are refused, because a key with a misspelled `policy` would get full access. */
export function fieldsOf(given: unknown, readers: Record<string, Reader>): Fields {
  const known = Object.keys(readers)
  if (!isMapping(given)) throw new Error(`expected "field: value" pairs. The fields are ${known.join(', ')}`)
  const fields = Object.entries(given).map(([name, value]) => {
    if (!known.includes(name)) throw new Error(unknownField(name, value, known))
    return [name, readers[name]!(value, name)]
  })
  return Object.fromEntries(fields)
}

function unknownField(name: string, value: unknown, known: string[]): string {
  const folded = (text: string) => text.toLowerCase().replace(/[\s_-]|^aws/g, '')
  const meant = known.find(field => folded(field) === folded(name))
  if (meant && /\s/.test(name))
    return `the field ${meant} has a space in its name, perhaps a non-breaking one. Remove it`
  if (meant) return `the field ${name} must be spelled ${meant}`
  const joined = known.find(field => name.startsWith(`${field}:`))
  if (joined) return `put a space after "${joined}:"`
  // A name without a value can be the rest of a secret that contains a comma.
  const shown = value !== null && /^[a-z_-]{1,24}$/i.test(name) ? `the field ${name}` : 'a field'
  return `${shown} is unknown. The fields are ${known.join(', ')}`
}

export function plain(value: unknown): unknown {
  return value instanceof Unquoted ? value.value : value
}

/** Reads a text, or a list or mapping of texts. */
export function texts(value: unknown, field: string): unknown {
  const parts = isMapping(value) ? Object.values(value) : [value].flat()
  if (!parts.some(part => part instanceof Unquoted)) return value
  throw new Error(`${field} has a value that YAML reads as a number or boolean. Put it in quotes`)
}

function uidOf(value: unknown): unknown {
  if (value instanceof Unquoted) return value.text
  if (value === null || typeof value === 'string') return value
  throw new Error('uid must be a text')
}

/** An unquoted ID may lack its leading zeros, because programs that rewrite YAML drop them. */
function accountOf(value: unknown): unknown {
  if (!(value instanceof Unquoted)) return value
  return /^\d{1,12}$|^\d{12}\.0+$/.test(value.text) ? String(Number(value.text)).padStart(12, '0') : value.text
}

/** Amazon resource names of tables, their indexes and streams. */

import { violationsText } from './error-texts.ts'
import type { DynamoError } from './errors.ts'
import { service, validation } from './errors.ts'

type Place = { region: string; account: string }

export type Arn = {
  region: string
  account: string
  /** The resource starts with `table/<name>`. */
  resource: string
}

const TABLE = 'table/'
const TABLE_NAME = /^[a-zA-Z0-9_.-]{3,255}$/

const ARN_FORMAT =
  "Valid ARN format is 'arn:<awsPartition>:<vendor>:<region>:<subscriber>:resourceType/resourceName', where " +
  'Resource name must have length less than or equal to 255, ' +
  'Resource name must have length greater than or equal to 3, ' +
  'Resource name must satisfy regular expression pattern: [a-zA-Z0-9_.-]+'

export function tableArn(place: Place, table: string): string {
  return `arn:aws:dynamodb:${place.region}:${place.account}:table/${table}`
}

export function indexArn(place: Place, table: string, index: string): string {
  return `${tableArn(place, table)}/index/${index}`
}

export function streamArn(place: Place, table: string, label: string): string {
  return `${tableArn(place, table)}/stream/${label}`
}

/** Splits a DynamoDB ARN into its parts. Returns undefined for any other text. */
export function parseArn(text: string): Arn | undefined {
  const parts = text.split(':', 6)
  const [arn, partition, name, region, account] = parts
  if (parts.length < 6 || arn !== 'arn' || partition !== 'aws' || name !== 'dynamodb') return undefined
  return { region: region!, account: account!, resource: text.slice(parts.slice(0, 5).join(':').length + 1) }
}

/** Returns `T` for `table/T`, and undefined for indexes, streams and all other resources. */
export function tableOfResource(resource: string): string | undefined {
  if (!resource.startsWith(TABLE)) return undefined
  const name = resource.slice(TABLE.length)
  return TABLE_NAME.test(name) ? name : undefined
}

/** Errors: AccessDeniedException if the resource belongs to another account. */
export function checkAccount(place: Place, arn: Arn): void {
  if (arn.account !== place.account) throw service('AccessDeniedException', 'Access is denied')
}

/**
 * Returns the table name for a `TableName` member, which may be a name or an ARN. Errors: AccessDeniedException if the
 * ARN belongs to another account; otherwise ValidationException if it names no table in this region.
 */
export function tableName(call: Place, given: string): string {
  if (!given.startsWith('arn:')) return given
  const arn = parseArn(given)
  if (!arn) throw validation(`Invalid TableArn: Invalid ResourceArn provided as input ${given}`)
  checkAccount(call, arn)
  if (!arn.resource.startsWith(TABLE)) throw validation(violationsText([`Invalid resource type in '${given}'`]))
  const name = arn.resource.slice(TABLE.length)
  const constraint = brokenNameConstraint(name)
  if (constraint !== undefined) throw violation(given, 'tableName', constraint)
  if (arn.region !== call.region) throw validation(violationsText([`Invalid AWS region in '${given}'`]))
  return name
}

/** Works like `tableName` for item operations, which check the form first. Their errors name the member by `path`. */
export function dataTableName(call: Place, given: string, path = 'tableName'): string {
  if (!given.startsWith('arn:')) return given
  const constraint = brokenConstraint(call, parseArn(given))
  if (constraint !== undefined) throw violation(given, path, constraint)
  return tableName(call, given)
}

function brokenConstraint(call: Place, arn: Arn | undefined): string | undefined {
  if (!arn) return ARN_FORMAT
  if (arn.region !== call.region) return 'Invalid AWS region'
  if (!arn.resource.startsWith(TABLE)) return 'Invalid resource type'
  return brokenNameConstraint(arn.resource.slice(TABLE.length))
}

function brokenNameConstraint(name: string): string | undefined {
  if (TABLE_NAME.test(name)) return undefined
  if (name.length < 3) return 'Table name of ARN must have length greater than or equal to 3'
  if (name.length > 255) return 'Table name of ARN must have length less than or equal to 255'
  return 'Table name of ARN must satisfy regular expression pattern: [a-zA-Z0-9_.-]+'
}

function violation(given: string, path: string, constraint: string): DynamoError {
  return validation(violationsText([`Value '${given}' at '${path}' failed to satisfy constraint: ${constraint}`]))
}

/** Refuses an action that no resource policy can share with another account. */
export function otherAccount(): DynamoError {
  return validation('This action is only supported by accounts that match the resource owner’s account.')
}

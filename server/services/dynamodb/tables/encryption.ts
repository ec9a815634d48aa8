/** Validates and describes encryption settings. */

import { awaitsRotation, HIDDEN_KEYS_TAG, refuseKey } from '../../../cluster/state/tables/table-encryption.ts'
import { DEFAULT_ACCOUNT } from '../../../data/model/account.ts'
import { invalidParameter, validation } from '../../../data/model/errors.ts'
import { keyArn } from '../../../data/model/key-arn.ts'
import type { TableRecord } from '../../../data/model/table.ts'
import type { Call } from '../../../gateway/operation.ts'
import type { CreateRequest, EncryptionRequest } from './request.ts'

export const DEFAULT_ALIAS = 'alias/aws/dynamodb'

/** Returns undefined for the default key that the service owns. Errors: ValidationException. */
export function defineEncryption(requested: EncryptionRequest | undefined, call: Call): TableRecord['sse'] {
  const sse = encryptionSetting(requested, call)
  if (sse) requireEncryption(call)
  return sse
}

/** Errors: ValidationException if this server would store a table in clear text. */
export function requireEncryption(call: Call): void {
  if (claimsEncryption(call)) return
  throw validation(
    'The table cannot be encrypted, because this installation has no encryption key. Ask an administrator to turn on encryption, or disable SSESpecification.',
  )
}

/** Tells whether a table that asked for encryption may be described as encrypted. */
export function claimsEncryption({ database }: Pick<Call, 'database'>): boolean {
  return Boolean(database.encryption?.isEnabled || database.isStandIn)
}

/** Works like `defineEncryption`, but also on a server without a key. Errors: ValidationException. */
export function encryptionSetting(requested: EncryptionRequest | undefined, call: Call): TableRecord['sse'] {
  const { SSEType: type, KMSMasterKeyId: key, Enabled: enabled = (type ?? key) !== undefined } = requested ?? {}
  if (!enabled && type !== undefined) throw invalidParameter('SSEType can not be specified if Enabled is false')
  if (!enabled && key !== undefined) {
    throw invalidParameter('KMSMasterKeyId can not be specified if Enabled is false')
  }
  if (type === 'AES256') throw invalidParameter('SSEType AES256 is not supported')
  if (key !== undefined && type === undefined) {
    throw invalidParameter('SSEType KMS is required if KMSMasterKeyId is specified')
  }
  if (!enabled) return undefined
  const isNamed = key !== undefined && call.database.encryption?.isEnabled && !namesDefaultKey(key, call)
  if (isNamed) checkKeyOwner(key, call)
  return { type: 'KMS', keyArn: keyArn(key ?? DEFAULT_ALIAS, call), ...(isNamed && { keyId: key }) }
}

/**
 * The server uses one identity for all accounts, so the name of a key says whose it is. Errors: ValidationException.
 */
export function checkKeyOwner(key: string, { account }: Pick<Call, 'account'>): void {
  if (account !== DEFAULT_ACCOUNT && !key.endsWith(`-${account}`))
    throw validation(
      `KMS validation error: the key is not this account's; use a name or alias that ends with -${account}`,
    )
}

function namesDefaultKey(key: string, call: Call): boolean {
  return keyArn(key, call) === keyArn(DEFAULT_ALIAS, call)
}

/** Checks that the provider can wrap and unwrap with the key that an UpdateTable names. Errors: ValidationException. */
export async function checkNewKey(
  table: Pick<TableRecord, 'id'>,
  requested: EncryptionRequest | undefined,
  call: Call,
): Promise<void> {
  const { encryption } = call.database
  if (!requested || !encryption?.isEnabled) return
  const master = await encryption.wrapper.describe(defineEncryption(requested, call)?.keyId).catch(refuseKey)
  await encryption.wrapper.addKey(table.id, master, []).catch(refuseKey)
}

/** Errors: ValidationException if the table's key is inaccessible. */
export function checkKeyAccess(table: Pick<TableRecord, 'id'>, call: Call): void {
  const inaccessible = call.database.encryption?.records.get(table.id)?.inaccessible
  if (inaccessible) throw validation(`KMS key access denied error: ${inaccessible.reason}`)
}

export function describeStatus({ id, status }: TableRecord, call: Call): string {
  const isInaccessible = call.database.encryption?.records.get(id)?.inaccessible && status !== 'DELETING'
  return isInaccessible ? 'INACCESSIBLE_ENCRYPTION_CREDENTIALS' : status
}

/** As in DynamoDB, a table that asked for no key has no description, unless its key is inaccessible. */
export function describeEncryption(table: TableRecord, isChanging: boolean, call: Call): object | undefined {
  const { encryption } = call.database
  const record = encryption?.records.get(table.id)
  if (!(table.sse && (record || claimsEncryption(call))) && !record?.inaccessible) return undefined
  const isPending = record
    ? !record.isComplete || awaitsRotation(table, record)
    : encryption?.isEnabled && table.status !== 'CREATING'
  return {
    Status: isChanging || isPending ? 'UPDATING' : 'ENABLED',
    SSEType: 'KMS',
    KMSMasterKeyArn: record ? keyArn(record.keys.master.name, call) : table.sse!.keyArn,
    InaccessibleEncryptionDateTime: record?.inaccessible && record.inaccessible.since / 1000,
  }
}

/** Errors: ValidationException if the tags ask for hidden partition keys, and this server has no key. */
export function checkKeysTag({ Tags }: CreateRequest, call: Call): void {
  const { Key: name, Value: value } = HIDDEN_KEYS_TAG
  const tag = Tags?.find(({ Key }) => Key === name)
  if (!tag) return
  if (tag.Value !== value) throw invalidParameter(`The value of the tag ${name} must be "${value}"`)
  if (!call.database.encryption?.isEnabled) throw hiddenKeysNeedEncryption()
}

export function hiddenKeysNeedEncryption(): Error {
  return validation('Hidden partition keys need a server with an encryption key')
}

/** The keys of a salted table's stream records are taken from their images. Errors: ValidationException. */
export function checkHashedStream({ keySalt }: Pick<TableRecord, 'keySalt'>, viewType: string | undefined): void {
  if (keySalt !== undefined && viewType !== undefined && viewType !== 'NEW_AND_OLD_IMAGES')
    throw invalidParameter('A table with hashed partition keys needs the StreamViewType NEW_AND_OLD_IMAGES')
}

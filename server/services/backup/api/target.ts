/** Checks and creates the target table of a restore. */

import { keySecretOf } from '../../../cluster/state/tables/table-encryption.ts'
import { accountOf } from '../../../data/model/account.ts'
import { DynamoError, dynamo } from '../../../data/model/errors.ts'
import { isRestoring, type TableRecord } from '../../../data/model/table.ts'
import { describe } from '../../dynamodb/tables/describe.ts'
import { subscriberLimit } from '../../dynamodb/tables/limits.ts'
import type { BackupCall } from '../services.ts'

const MAX_RESTORES = 50

/** Errors: TableAlreadyExistsException, TableInUseException, LimitExceededException. */
export function checkTarget(call: BackupCall, name: string): void {
  const { tables } = call.database
  const present = tables.find(name)
  if (present?.filling?.kind === 'backup') {
    throw dynamo(
      'TableInUseException',
      `Table: ${name} is already being restored from backup: ${present.filling.backupArn}`,
    )
  }
  if (present) throw alreadyExists(name)
  const restores = tables.list().filter(other => isRestoring(tables.find(other)?.filling))
  if (restores.length >= MAX_RESTORES) {
    throw subscriberLimit(`Only ${MAX_RESTORES} restore operations can be done simultaneously`)
  }
}

/**
 * Creates the table and waits briefly for it to be filled. It hides its keys with the secret of its source, so that the
 * rows arrive in their order, unless the source is another account's. Errors: TableAlreadyExistsException;
 * KeyUnavailable.
 */
export async function restoreInto(call: BackupCall, record: TableRecord, source: TableRecord): Promise<object> {
  const { tables, encryption } = call.database
  const secret = accountOf(source) === call.account ? await keySecretOf(source, encryption) : undefined
  const created = await tables.create(record, secret).catch(error => {
    throw error instanceof DynamoError && error.code === 'ResourceInUseException' ? alreadyExists(record.name) : error
  })
  return { TableDescription: describe(created, call) }
}

function alreadyExists(name: string): DynamoError {
  return dynamo('TableAlreadyExistsException', `Table already exists: ${name}`)
}

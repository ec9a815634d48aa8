/** Answers what a restore must know about all accounts. It reads the metadata, so a withdrawn consent counts at once. */

import { allRecords } from '../../../cluster/state/database.ts'
import { tableKey } from '../../../cluster/state/records.ts'
import { nodesWithoutKey } from '../../../cluster/state/tables/table-encryption.ts'
import { accountOf } from '../../../data/model/account.ts'
import { validation } from '../../../data/model/errors.ts'
import type { TableRecord } from '../../../data/model/table.ts'
import type { NamespaceRecord } from '../../../gateway/access/accounts.ts'
import { NAMESPACES, TABLE_OWNERS } from '../../../ports/metadata/keys.ts'
import type { DepsWith } from '../deps.ts'
import { archiveKey, archivesKeptBy, type BackupRecord, backupKey, type OwnerRecord } from '../records.ts'

type SourcesDeps = DepsWith<'tables' | 'realm'>

/** All methods that read the metadata can throw MetadataUnavailable. */
export class RestoreSources {
  readonly #deps: SourcesDeps

  constructor(deps: SourcesDeps) {
    this.#deps = deps
  }

  /** Returns undefined for a table that is being deleted, too. */
  async table(account: string, name: string): Promise<TableRecord | undefined> {
    const table = await this.#read<TableRecord>(tableKey({ ...this.#deps.realm, account }, name))
    return table?.status === 'DELETING' ? undefined : table
  }

  async backup(account: string, table: string, id: string): Promise<BackupRecord | undefined> {
    const record = await this.#read<BackupRecord>(backupKey({ ...this.#deps.realm, account }, table, id))
    return record?.status === 'DELETING' ? undefined : record
  }

  /** Whether the annotations of the table's resource share it with a namespace of this other account. */
  async isSharedWith({ id }: TableRecord, account: string): Promise<boolean> {
    const owner = await this.#read<OwnerRecord>(TABLE_OWNERS + id)
    if (!owner?.acrossAccounts) return false
    const namespaces = await Promise.all(owner.sharedWith.map(name => this.#read<NamespaceRecord>(NAMESPACES + name)))
    return namespaces.some(namespace => namespace?.account === account)
  }

  /** Whether a table of any account is being restored from the backup, or from the history that it keeps. */
  isRead(record: BackupRecord): boolean {
    const { tables, realm } = this.#deps
    const key = backupKey({ ...realm, account: accountOf(record.table) }, record.table.name, record.id)
    const archives = archivesKeptBy(record)
    return allRecords(tables).some(({ filling }) =>
      filling?.kind === 'archive'
        ? archives.includes(archiveKey(filling.tableId, filling.archive))
        : filling?.kind === 'backup' && filling.key === key,
    )
  }

  /** The copy of a table that hides its keys must get a secret of its own. Errors: ValidationException. */
  async requireOwnSecret({ keySecretId, keySalt }: TableRecord): Promise<void> {
    const { metadata } = this.#deps
    if (keySecretId === undefined && keySalt === undefined) return
    if ((await nodesWithoutKey(metadata)).length > 0)
      throw validation('The copy cannot be encrypted until all storage nodes have an encryption key')
  }

  async #read<T>(key: string): Promise<T | undefined> {
    const entry = await this.#deps.metadata.get(key)
    return entry && (JSON.parse(entry.value) as T)
  }
}

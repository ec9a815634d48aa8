/** Reports the encrypted tables that were created before their partition keys could be hidden. */
import { qualifiedName } from '../../../data/model/account.ts'
import type { TableRecord } from '../../../data/model/table.ts'
import type { Problem } from '../../state/problems/problem.ts'

/** `tables` are those of an installation whose storage nodes have a key. */
export function readableKeyProblems(tables: TableRecord[]): Problem[] {
  return tables.flatMap(record => {
    if (record.keySecretId !== undefined || record.status === 'DELETING') return []
    const table = qualifiedName(record)
    const how = record.keySalt === undefined ? 'readable' : 'open to guessing'
    const what = `the partition keys of the table ${table} are ${how} in its files`
    const doing = 'move its items to a new table with `tavola copy --switch`; see docs/operate/encryption.md'
    return { reason: 'PartitionKeysReadable', level: 'note', table, what, doing }
  })
}

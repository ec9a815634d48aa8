/** Takes a backup during the faults and restores it. Its content counts as a read, which the history must explain. */

import type { Item } from '../../server/data/model/item.ts'
import { TABLES } from '../../server/ports/metadata/keys.ts'
import { checkIndexes, scan } from './checks/indexes.ts'
import { isTrouble } from './clients.ts'
import type { Driver } from './driver.ts'
import type { History } from './history.ts'
import { listIn, TABLE, valueIn } from './requests.ts'
import { ACCOUNTS, BALANCE } from './script.ts'
import type { Json, World } from './world.ts'

const RESTORED = 'restored'
const AGAIN_MS = 200
const CLIENT = -2

/** The moments at which the backup was requested, and was seen to be available. */
export type Taken = { called: number; returned: number }

function isTemporary(error: Error): boolean {
  return isTrouble(error) || (error as Json).code === 'InternalServerError'
}

export function sleep(world: World, ms: number): Promise<void> {
  return new Promise(resolve => world.time.after(ms, resolve))
}

/** Repeats a request in virtual time, until it has an answer that is final. */
export async function insist(
  world: World,
  operation: string,
  input: object,
  isFinal = (_: Json) => true,
): Promise<Json> {
  for (; ; await sleep(world, AGAIN_MS)) {
    try {
      const answer = await world.ask('s0', operation, input)
      if (isFinal(answer)) return answer
    } catch (error) {
      if (!isTemporary(error as Error)) throw error
    }
  }
}

/** Resolves when the table that a restore creates is ACTIVE. */
export async function restore(world: World, operation: string, input: object, TableName: string): Promise<void> {
  await insist(world, operation, { ...input, TargetTableName: TableName }).catch(error => {
    // An attempt without an answer has succeeded.
    if (!['TableAlreadyExistsException', 'TableInUseException'].includes(error.code)) throw error
  })
  await insist(world, 'DescribeTable', { TableName }, ({ Table }) => Table.TableStatus === 'ACTIVE')
}

/** Resolves when the restore has ended. */
export async function backUpAndRestore(world: World, history: History, at: number): Promise<Taken> {
  await sleep(world, at)
  const called = history.moment()
  const { BackupDetails } = await insist(world, 'CreateBackup', { TableName: TABLE, BackupName: 'backup' })
  const { BackupArn } = BackupDetails
  const hasEnded = ({ BackupDescription }: Json) => BackupDescription.BackupDetails.BackupStatus !== 'CREATING'
  await insist(world, 'DescribeBackup', { BackupArn }, hasEnded)
  const returned = history.moment()
  await restore(world, 'RestoreTableFromBackup', { BackupArn }, RESTORED)
  return { called, returned }
}

/** Throws unless the items have every transfer and every append to several lists fully or not at all. */
export function checkWhole(what: string, items: Map<string, Item>, history: History): void {
  const balances = ACCOUNTS.map(name => Number(items.get(name)?.balance?.N))
  if (balances.reduce((a, b) => a + b) !== ACCOUNTS.length * BALANCE)
    throw new Error(`${what} is torn: its accounts hold ${balances.join(', ')}`)
  for (const { id, keys } of history.lists)
    if (new Set(keys.map(key => listIn(items.get(key)).includes(id!))).size > 1)
      throw new Error(`${what} is torn: it has a part of the transaction ${id}`)
}

/** Throws unless the restore has found the table equal to its source, and its indexes match it. */
export function restoredItems(driver: Driver, table: string): Map<string, Item> {
  const { value } = driver.world.metadata.list(TABLES).find(({ key }) => key.endsWith(`/${table}`))!
  if (!JSON.parse(value).matchedSource) throw new Error(`the restored table ${table} differs from its source`)
  checkIndexes(driver, table)
  return new Map(scan(driver, undefined, table).map(item => [item.p!.S!, item]))
}

/** Checks the transactions of the restored table, and adds its items and lists to the history for the other checks. */
export function readRestored(driver: Driver, history: History, taken: Taken): void {
  const items = restoredItems(driver, RESTORED)
  checkWhole('the restored table', items, history)
  for (const key of new Set(history.operations.map(({ key }) => key))) {
    const result = { kind: 'value' as const, value: valueIn(items.get(key)) }
    history.operations.push({ client: CLIENT, key, op: { kind: 'get' }, ...taken, result })
  }
  // Writes that share no partition are ordered only by the wall clocks, so each list is a read of its own.
  for (const key of new Set(history.lists.flatMap(({ keys }) => keys))) {
    const seen = new Map([[key, listIn(items.get(key))]])
    history.lists.push({ id: undefined, keys: [], ...taken, outcome: 'done', seen })
  }
  history.count('backup restored')
}

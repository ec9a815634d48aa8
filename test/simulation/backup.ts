/** Takes a backup during the faults and restores it. Its content counts as a read, which the history must explain. */
import type { Item } from '../../server/data/model/item.ts'
import { scan } from './checks/indexes.ts'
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

/** A table with a vector index cannot be restored while a server of an earlier version runs. */
function isTemporary(error: Error): boolean {
  const awaitsUpgrade = error.message.endsWith('Try again when the upgrade is complete.')
  return awaitsUpgrade || isTrouble(error) || (error as Json).code === 'InternalServerError'
}

/** Resolves when the restore has ended. */
export async function backUpAndRestore(world: World, history: History, at: number): Promise<Taken> {
  const sleep = (ms: number) => new Promise<void>(resolve => world.time.after(ms, resolve))
  /** Repeats a request in virtual time, until it has an answer that is final. */
  async function ask(operation: string, input: object, isFinal = (_: Json) => true): Promise<Json> {
    for (; ; await sleep(AGAIN_MS)) {
      try {
        const answer = await world.ask('s0', operation, input)
        if (isFinal(answer)) return answer
      } catch (error) {
        if (!isTemporary(error as Error)) throw error
      }
    }
  }

  await sleep(at)
  const called = history.moment()
  const { BackupArn } = (await ask('CreateBackup', { TableName: TABLE, BackupName: 'backup' })).BackupDetails
  const hasEnded = ({ BackupDescription }: Json) => BackupDescription.BackupDetails.BackupStatus !== 'CREATING'
  await ask('DescribeBackup', { BackupArn }, hasEnded)
  const returned = history.moment()
  await ask('RestoreTableFromBackup', { BackupArn, TargetTableName: RESTORED }).catch(error => {
    // An attempt without an answer has succeeded.
    if (!['TableAlreadyExistsException', 'TableInUseException'].includes(error.code)) throw error
  })
  await ask('DescribeTable', { TableName: RESTORED }, ({ Table }) => Table.TableStatus === 'ACTIVE')
  return { called, returned }
}

/** Checks the accounts of the restored table, and adds its items and lists to the history for the other checks. */
export function readRestored(driver: Driver, history: History, taken: Taken): void {
  const items = new Map<string, Item>(scan(driver, undefined, RESTORED).map(item => [item.p!.S!, item]))
  const balances = ACCOUNTS.map(name => Number(items.get(name)?.balance?.N))
  if (balances.reduce((a, b) => a + b) !== ACCOUNTS.length * BALANCE)
    throw new Error(`the restored accounts hold ${balances.join(', ')}`)
  for (const key of new Set(history.operations.map(({ key }) => key))) {
    const result = { kind: 'value' as const, value: valueIn(items.get(key)) }
    history.operations.push({ client: CLIENT, key, op: { kind: 'get' }, ...taken, result })
  }
  // Each leader's clock decides what precedes the backup, so independent writes of two lists have no order.
  for (const key of new Set(history.lists.flatMap(({ keys }) => keys))) {
    const seen = new Map([[key, listIn(items.get(key))]])
    history.lists.push({ id: undefined, keys: [], ...taken, outcome: 'done', seen })
  }
  for (const { id, keys } of history.lists)
    if (new Set(keys.map(key => listIn(items.get(key)).includes(id!))).size > 1)
      throw new Error(`the restored table has a part of the transaction ${id}`)
  history.count('backup restored')
}

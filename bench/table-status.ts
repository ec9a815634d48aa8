/** Waits for tables to come and go. */
import { until, waitFor } from '../scripts/harness/wait.ts'
import { ask, type Endpoint } from './client.ts'

const PATIENCE = { limitMs: 600_000, pauseMs: 250 }

/** Repeats the request until its answer contains the text, and returns that answer. */
export function untilShown(endpoint: Endpoint, operation: string, input: object, text: string, pace = PATIENCE) {
  const read = async () => String(await ask(endpoint, operation, input))
  return waitFor(`${operation} shows ${text}`, read, answer => answer.includes(text), pace)
}

export async function areActive(endpoint: Endpoint, names: string[]): Promise<void> {
  const pace = { ...PATIENCE, pauseMs: 50 }
  for (const TableName of names)
    await untilShown(endpoint, 'DescribeTable', { TableName }, '"TableStatus":"ACTIVE"', pace)
}

/** Deletes the table, and waits until it is gone. */
export async function remove(endpoint: Endpoint, TableName: string): Promise<void> {
  await ask(endpoint, 'DeleteTable', { TableName })
  await until(async () => !(await ask(endpoint, 'ListTables', {})).includes(JSON.stringify(TableName)))
}

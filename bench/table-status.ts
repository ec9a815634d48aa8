/** Waits for tables to come and go. */
import { until } from '../scripts/harness/wait.ts'
import { ask } from './client.ts'

export async function areActive(port: number, names: string[]): Promise<void> {
  for (const TableName of names)
    await until(async () => (await ask(port, 'DescribeTable', { TableName })).includes('"TableStatus":"ACTIVE"'))
}

/** Deletes the table, and waits until it is gone. */
export async function remove(port: number, TableName: string): Promise<void> {
  await ask(port, 'DeleteTable', { TableName })
  await until(async () => !(await ask(port, 'ListTables', {})).includes(JSON.stringify(TableName)))
}

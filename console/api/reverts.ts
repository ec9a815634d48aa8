/** Previews, starts and finds reverts. */
import { type RevertOperation, revertInput } from '../model/revert.ts'
import type { FormValues, Table } from '../model/types.ts'
import type { Client } from './client.ts'

/** ListBulkOperations returns at most this many at once. */
export const LISTED_OPERATIONS = 25

/** `request` starts the real revert. Its client token is fixed, so a repeated confirmation starts no second one. */
export type Preview = { values: FormValues; request: Record<string, unknown> }

type Answer = { BulkOperationDescription: RevertOperation }

/** A description lacks the filter, so only the browser tab that has started a dry run can confirm it. */
const previews = new Map<string, Preview>()

export function previewOf(arn: string): Preview | undefined {
  return previews.get(arn)
}

/** Starts a dry run, and returns its ARN. */
export async function startPreview(client: Client, { TableName }: Table, values: FormValues): Promise<string> {
  const input = { TableName, ...revertInput(values) }
  const { BulkOperationArn, Revert } = await startRevert(client, { ...input, DryRun: true, ClientToken: newToken() })
  // An open period must end where the dry run's did, or the revert would include writes that the user has not seen.
  const request = { ...input, RevertToTime: Revert.RevertToTime, ClientToken: newToken() }
  previews.set(BulkOperationArn, { values, request })
  return BulkOperationArn
}

export async function startRevert(client: Client, request: object): Promise<RevertOperation> {
  return (await client.call<Answer>('StartBulkRevertItems', request)).BulkOperationDescription
}

/** Returns undefined for a bulk put, and for the revert of another table. */
export async function describeRevert(client: Client, table: Table, arn: string): Promise<RevertOperation | undefined> {
  const answer = await client.call<Answer>('DescribeBulkOperation', { BulkOperationArn: arn })
  const operation = answer.BulkOperationDescription
  return operation.Revert && operation.TableDetails[0]?.TableId === table.TableId ? operation : undefined
}

/** Returns the table's reverts and dry runs among the latest operations of the account, the newest first. */
export async function recentReverts(client: Client, table: Table): Promise<RevertOperation[]> {
  type Page = { BulkOperationsSummaryList: { BulkOperationArn: string }[] }
  const page = await client.call<Page>('ListBulkOperations', { MaxResults: LISTED_OPERATIONS })
  const described = page.BulkOperationsSummaryList.map(each => describeRevert(client, table, each.BulkOperationArn))
  return (await Promise.all(described)).filter(operation => operation !== undefined)
}

/** `crypto.randomUUID` is missing on pages without HTTPS. */
function newToken(): string {
  return crypto.getRandomValues(new Uint32Array(4)).join('-')
}

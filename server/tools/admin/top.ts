/**
 * `tavola top` lists who uses an account's capacity. An administrator also sees the largest tables, the hottest partition
 * keys and the busiest accounts.
 */

import { setTimeout as sleep } from 'node:timers/promises'
import { FatalError } from '../../base/fatal-error.ts'
import type { ClusterStatus } from '../../cluster/controller/cluster-status.ts'
import { section } from '../../cluster/controller/status-text.ts'
import type { TableSummary } from '../../cluster/state/inventory.ts'
import { DEFAULT_ACCOUNT } from '../../data/model/account.ts'
import type { ApiClient } from './api-client.ts'
import { printable, readCallers, rounded } from './callers.ts'
import type { ClusterSource } from './source.ts'

const ROWS = 20
/** Servers report their rates a second after somebody has asked. */
const FIRST_REPORTS_MS = 1500
const NO_KEYS = 'No keys were counted. Enable counting per table with `aws dynamodb update-contributor-insights`.\n'
const ONE_TABLE = 'If the key is limited to some tables, name one with --table.'
const OTHER_ACCOUNTS = 'To see the callers of another account, add --account or --namespace.\n'

type Insights = { Windows: { MostAccessedPartitionKeys: { Keys: unknown; ConsumedThroughputUnits: number }[] }[] }

/** With an account or a table, it lists only their callers. Errors: FatalError, MetadataUnavailable. */
export async function topText(source: ClusterSource, account?: string, table?: string): Promise<string> {
  if (account !== undefined || table !== undefined) return readCallers(source.api, account, table)
  return (await source.isAdministrator()) ? installationText(source) : readCallers(source.api).catch(suggestTable)
}

function suggestTable(error: Error): never {
  throw error.message.startsWith('AccessDeniedException') ? new FatalError(`${error.message}\n${ONE_TABLE}`) : error
}

/** The other lists are still shown if the callers cannot be read. */
async function installationText(source: ClusterSource): Promise<string> {
  const { tables } = await source.readInventory()
  if (tables.length === 0) return 'There are no tables.\n'
  const [callers, status, keys, accounts] = await Promise.all([
    readCallers(source.api).catch((error: Error) => `The callers cannot be read: ${error.message}\n`),
    source.readStatus(),
    hottestKeys(tables, source.api),
    busiestAccounts(source),
  ])
  const hint = new Set([DEFAULT_ACCOUNT, ...tables.map(({ account }) => account)]).size > 1 && OTHER_ACCOUNTS
  return [callers, hint, largestTables(tables, status), keys || NO_KEYS, accounts].filter(Boolean).join('\n')
}

/** Lists the busiest accounts. The other lists are still shown if this fails. */
async function busiestAccounts({ readShares }: ClusterSource): Promise<string> {
  try {
    const first = await readShares()
    const { accounts } = first.servers > 0 ? first : await sleep(FIRST_REPORTS_MS).then(readShares)
    const rows = accounts
      .slice(0, ROWS)
      .map(({ account, share, requests, waitMs, busiestTable }) => [
        account,
        `${Math.round(100 * share)}%`,
        requests.toFixed(0),
        waitMs.toFixed(1),
        busiestTable,
      ])
    return section('Load by account', ['account', 'share', 'requests/s', 'mean wait, ms', 'busiest table'], rows)
  } catch (error) {
    return `The load by account cannot be read: ${(error as Error).message}\n`
  }
}

/** A table's size is that of one replica of each of its partitions, including indexes. */
function largestTables(tables: TableSummary[], { partitions }: ClusterStatus): string {
  const sizes = new Map(partitions.map(({ id, replicas }) => [id, Math.max(0, ...replicas.map(({ bytes }) => bytes))]))
  const rows = tables
    .map(table => ({ ...table, bytes: table.partitionIds.reduce((sum, id) => sum + (sizes.get(id) ?? 0), 0) }))
    .sort((a, b) => b.bytes - a.bytes)
    .slice(0, ROWS)
    .map(({ account, name, partitions, bytes }) => [account, name, `${partitions}`, (bytes / 1e6).toFixed(1)])
  return section('Largest tables', ['account', 'table', 'partitions', 'MB per replica'], rows)
}

async function hottestKeys(tables: TableSummary[], api: ApiClient): Promise<string> {
  const keys: { cells: string[]; units: number }[] = []
  for (const { account, name, status, contributorInsights } of tables) {
    if (!contributorInsights || status === 'DELETING') continue
    const { Windows } = JSON.parse(await api.get(account, `/contributor-insights?table=${name}`)) as Insights
    const counts = Windows.flatMap(window => window.MostAccessedPartitionKeys)
    for (const [key, same] of Map.groupBy(counts, ({ Keys }) => JSON.stringify(Keys))) {
      const units = same.reduce((sum, count) => sum + count.ConsumedThroughputUnits, 0)
      keys.push({ cells: [account, name, rounded(units), printable(key)], units })
    }
  }
  const rows = keys
    .sort((a, b) => b.units - a.units)
    .slice(0, ROWS)
    .map(({ cells }) => cells)
  return section(
    'Hottest keys of the last 5 to 10 minutes, without scans, as counted by one server',
    ['account', 'table', 'units', 'partition key'],
    rows,
  )
}

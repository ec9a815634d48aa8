/** Lists the tables and indexes whose hot keys are counted. */

import { validation } from '../../../data/model/errors.ts'
import type { TableRecord } from '../../../data/model/table.ts'
import { secondaryIndexesOf } from '../../../data/model/table.ts'
import { type Call, operation } from '../../../gateway/operation.ts'
import { tableName } from '../../../gateway/shape/common.ts'
import { integer, string, structure } from '../../../gateway/shape/shape.ts'
import { findForControl } from '../tables/find.ts'

const PAGE = 100

type Summary = {
  TableName: string
  IndexName?: string
  ContributorInsightsStatus: 'ENABLED'
  ContributorInsightsMode: string
}

/** Entries are sorted by table, each table before its indexes. A token names the last entry of its page. */
export const listContributorInsights = operation({
  name: 'ListContributorInsights',
  kind: 'table',
  input: structure({ TableName: tableName, NextToken: string(), MaxResults: integer({ min: 1, max: PAGE }) }),
  permissions: ({ TableName = '*' }, resources, action) => {
    // The action has no table as its resource, but a filter by another account's table is refused.
    const named = resources.plain(TableName)
    return [
      { action, resource: (named.account ?? resources.account) === resources.account ? resources.plain('*') : named },
    ]
  },
  handle({ TableName, NextToken, MaxResults = PAGE }, call) {
    const after = NextToken === undefined ? '' : placeOf(NextToken)
    const rest = tables(call, TableName)
      .flatMap(summaries)
      .filter(summary => place(summary) > after)
    const page = rest.slice(0, MaxResults)
    return {
      ContributorInsightsSummaries: page,
      NextToken: rest.length > page.length ? tokenOf(place(page.at(-1)!)) : undefined,
    }
  },
})

function tables(call: Call, given: string | undefined): TableRecord[] {
  if (given !== undefined) return [findForControl(call, given)]
  return call.database.tables.list().flatMap(name => call.database.tables.find(name) ?? [])
}

function summaries(table: TableRecord): Summary[] {
  const indexes = secondaryIndexesOf(table).sort((a, b) => (a.name < b.name ? -1 : 1))
  return [table, ...indexes].flatMap(subject => {
    const { contributorInsights: insights } = subject
    if (!insights?.enabled) return []
    return {
      TableName: table.name,
      IndexName: subject === table ? undefined : subject.name,
      ContributorInsightsStatus: 'ENABLED',
      ContributorInsightsMode: insights.mode,
    }
  })
}

/** Returns the entry's sort key. */
function place({ TableName, IndexName = '' }: Summary): string {
  return `${TableName}\0${IndexName}`
}

function tokenOf(place: string): string {
  return Buffer.from(place).toString('base64')
}

function placeOf(token: string): string {
  const place = Buffer.from(token, 'base64').toString()
  if (tokenOf(place) !== token) throw validation('Invalid NextToken provided')
  return place
}

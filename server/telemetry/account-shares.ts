/** Tells an administrator which accounts cause the load, from the fair queues of all API servers. */
import { parseQualifiedName } from '../data/model/account.ts'
import type { ClusterActivity } from './activity.ts'

/** `share` is the part of all admitted work, from 0 to 1. `waitMs` is the mean time for which a request was held back. */
export type AccountShare = { account: string; share: number; requests: number; waitMs: number; busiestTable: string }

/** The largest share comes first. `servers` is 0 until the first reports have arrived. */
export type Shares = { servers: number; accounts: AccountShare[] }

export function sharesOf({ servers, tables }: ClusterActivity): Shares {
  const queued = [...tables]
    .map(([name, { queueWork: work = 0, queueRequests: requests = 0, queueSeconds: seconds = 0 }]) => ({
      ...parseQualifiedName(name),
      work,
      requests,
      seconds,
    }))
    .filter(({ work, requests }) => work > 0 && requests > 0)
    .sort((a, b) => b.work - a.work)
  const sum = (rows: typeof queued, figure: 'work' | 'requests' | 'seconds') =>
    rows.reduce((total, row) => total + row[figure], 0)
  const allWork = sum(queued, 'work')
  const accounts = [...Map.groupBy(queued, ({ account }) => account)].map(([account, own]) => ({
    account,
    share: sum(own, 'work') / allWork,
    requests: sum(own, 'requests'),
    waitMs: (1000 * sum(own, 'seconds')) / sum(own, 'requests'),
    busiestTable: own[0]!.name,
  }))
  return { servers, accounts: accounts.sort((a, b) => b.share - a.share) }
}

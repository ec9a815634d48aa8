/** Reads the current request rates of tables, summed over all API servers. */
import type { Client } from './client.ts'

/** Rates per second, such as `readUnits` or `throttled:<cause>`, and `lag:<function>` in seconds. Zeros are omitted. */
export type Figures = Record<string, number | undefined>
export type ClusterActivity = { servers: number; tables: { name: string; figures: Figures }[] }

export function readActivity(client: Client): Promise<ClusterActivity> {
  return client.request('/table-activity')
}

/** The servers start to measure when they are first asked. This returns when to ask again for their first result. */
export function untilMeasured({ servers }: ClusterActivity): number | false {
  return servers === 0 && 1500
}

/** Returns undefined if nothing has been measured yet. */
export function figuresOf(activity: ClusterActivity | undefined, table: string): Figures | undefined {
  return activity?.servers ? (activity.tables.find(({ name }) => name === table)?.figures ?? {}) : undefined
}

/** `tavola support` collects diagnostics for a bug report. They contain no items, keys, policies or tags. */
import { withoutUrlSecrets } from '../../data/model/target-url.ts'
import { FORMAT } from '../../engine/store/format.ts'
import type { ClusterSource } from './source.ts'

/** A URL within a text, or a whole label of a metric, which may have spaces and escaped quotes. */
const URLS = /(?<=function=")(?:[^"\\]|\\.)+|https?:\/\/[^\s"]+/g

/** A part that cannot be read is replaced by its error, because a report is needed most when something is down. */
export async function supportReport(
  { api, readStatus, readInventory }: ClusterSource,
  version: string,
): Promise<object> {
  const inventory = readInventory()
  const parts = {
    status: readStatus(),
    etcd: inventory.then(({ etcd }) => etcd),
    records: inventory.then(({ records }) => records),
    tables: inventory.then(({ tables }) => tables),
    metrics: api.get(undefined, '/metrics').then(text => text.split('\n').filter(line => /^\w/.test(line))),
  }
  const results = Object.entries(parts).map(async ([name, part]) => [
    name,
    await part.catch((error: Error) => ({ error: error.message })),
  ])
  const { node, sqlite } = process.versions
  const versions = { tavola: version, format: FORMAT, node, sqlite, platform: `${process.platform}/${process.arch}` }
  const report = JSON.stringify({ versions, ...Object.fromEntries(await Promise.all(results)) })
  return JSON.parse(report, (_, value) => (typeof value === 'string' ? withoutUrlPaths(value) : value))
}

/** Some services put their token into the path of a webhook. */
function withoutUrlPaths(text: string): string {
  return text.replace(URLS, url => withoutUrlSecrets(url, { hidesPath: true }))
}

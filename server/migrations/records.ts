/** Rewrites the records of partitions that have an old form or an old key. */
import type { LogEnd } from '../cluster/state/installation/log-ends.ts'
import { madeKey, type PartitionRecord } from '../cluster/state/records.ts'
import { CREATED_STORES, LOG_ENDS, PARTITIONS } from '../ports/metadata/keys.ts'
import type { Metadata } from '../ports/metadata/metadata.ts'

const OLD_LOG_ENDS = 'log-ends/'

/** The first data folders have records with `node` instead of `replicas`, and marks of stores that name no node. */
export async function nameReplicas(metadata: Metadata): Promise<void> {
  const marks = new Map((await metadata.list(CREATED_STORES)).map(({ key, value }) => [key, value]))
  let isContested = false
  for (const { key, value, version } of await metadata.list(PARTITIONS)) {
    const { node, ...record } = JSON.parse(value) as PartitionRecord & { node?: string }
    const mark = marks.get(CREATED_STORES + record.id)
    if (record.replicas && mark === undefined) continue
    record.replicas ??= [node!]
    const unmarked = record.replicas.map(name => madeKey(record.id, name)).filter(made => !marks.has(made))
    const puts = [{ key, value: JSON.stringify(record) }, ...(mark ? unmarked.map(key => ({ key, value: mark })) : [])]
    if (!(await metadata.commit({ guards: [{ key, version }], puts, deletes: [CREATED_STORES + record.id] })))
      isContested = true
  }
  if (isContested) await nameReplicas(metadata)
}

/** Version 0.4 kept the ends of the logs under another prefix. They reveal an older copy of NATS, so none is dropped. */
export async function moveLogEnds(metadata: Metadata): Promise<void> {
  for (const old of await metadata.list(OLD_LOG_ENDS)) {
    const key = LOG_ENDS + old.key.slice(OLD_LOG_ENDS.length)
    for (let isMoved = false; !isMoved; ) {
      const current = await metadata.get(key)
      const puts = current && !isFurther(old.value, current.value) ? [] : [{ key, value: old.value }]
      isMoved = await metadata.commit({ guards: [{ key, version: current?.version ?? 0 }], puts, deletes: [old.key] })
    }
  }
}

function isFurther(...values: [string, string]): boolean {
  const [old, current] = values.map(value => JSON.parse(value) as LogEnd)
  return old!.log === current!.log && old!.position > current!.position
}

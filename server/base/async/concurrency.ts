import pLimit from 'p-limit'

/** Runs `work` for each item, `limit` at a time. After a failure it starts no more, and rejects when all have ended. */
export async function forEachAtOnce<T>(items: Iterable<T>, limit: number, work: (item: T) => Promise<unknown>) {
  const failures: unknown[] = []
  await pLimit(limit).map(items, item => failures.length > 0 || work(item).catch(error => failures.push(error)))
  if (failures.length > 0) throw failures[0]
}

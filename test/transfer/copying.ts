import test, { type ExecutionContext } from 'ava'
import { until } from '../../scripts/harness/wait.ts'
import type { Surroundings } from '../../server/tools/transfer/copy/context.ts'
import type { CopyOptions } from '../../server/tools/transfer/copy/options.ts'
import { runCopy } from '../../server/tools/transfer/copy/run.ts'
import { type Api, connect, fill, makeTable, type Plain, type TableSpec } from '../api/api.ts'
import { startApiProxy } from '../helpers/api-proxy.ts'
import { startTestNode } from '../helpers/node.ts'
import { tempFolder } from '../helpers/temp.ts'

export const FAST = { pollMs: 20, listMs: 200, emptyPages: 3, lateWriteMs: 0, settleMs: 10, policyMs: 0 }
export const DEFAULTS = { segments: 2, concurrency: 4, quietSeconds: 0 }
export const STREAM = { StreamSpecification: { StreamEnabled: true, StreamViewType: 'NEW_IMAGE' } } as const

/** Starts a source and a target that end with the test file. */
export async function startSides(): Promise<[Api, Api]> {
  const start = async (): Promise<Api> => {
    const node = await startTestNode({ inMemory: true })
    return { node, ...connect(node.endpoint) }
  }
  const apis = await Promise.all([start(), start()])
  test.after.always(async () => {
    for (const { db } of apis) db.destroy()
    await Promise.all(apis.map(({ node }) => node.close()))
  })
  return apis
}

export function itemsOf(count: number, more: Plain = {}): Plain[] {
  return Array.from({ length: count }, (_, pk) => ({ pk, ...more }))
}

export function startCopy(t: ExecutionContext, options: CopyOptions, more: Partial<Surroundings> = {}) {
  const killer = new AbortController()
  const confirmation = Promise.withResolvers<void>()
  const output = { messages: '', results: '' }
  const exit = runCopy(options, {
    messages: { write: text => (output.messages += text) },
    results: { write: text => (output.results += text) },
    confirm: () => confirmation.promise,
    signal: killer.signal,
    ...more,
    timing: { ...FAST, ...more.timing },
  })
  let failure: Error | undefined
  const ended = exit.then(
    code => (failure = new Error(`It has ended with ${code}:\n${output.messages}`)),
    error => (failure = error),
  )
  const kill = async () => {
    killer.abort(new Error('Killed'))
    await ended
  }
  t.teardown(kill)
  /** Waits for a condition, and fails if the run ends first. */
  const reaches = (condition: () => unknown) =>
    until(async () => {
      const before = failure
      if (await condition()) return true
      if (before) throw before
      return false
    })
  const says = (text: string) => reaches(() => output.messages.includes(text))
  return {
    output,
    exit,
    kill,
    reaches,
    says,
    /** Confirms the switch, and resolves with the exit code. */
    finish(): Promise<number> {
      confirmation.resolve()
      return exit
    },
  }
}

/** Makes a table with `items` in the source. Both sides are reached through proxies. */
export async function setUp(t: ExecutionContext, apis: [Api, Api], items: Plain[], spec: Partial<TableSpec> = {}) {
  const [source, target] = apis
  const TableName = await makeTable(source.db, { key: 'pk:N', ...spec })
  await fill(source.docs, TableName, items)
  const [from, to] = [await startApiProxy(source.node.endpoint), await startApiProxy(target.node.endpoint)]
  t.teardown(() => Promise.all([from.close(), to.close()]).then(() => {}))
  const state = await tempFolder(t)
  const forward = { from: { url: from.url }, to: { url: to.url } }
  const base = { ...DEFAULTS, ...forward, tables: [{ source: TableName, target: TableName }], state }
  const read = async ({ docs }: Api) =>
    (await docs.scan({ TableName, ConsistentRead: true })).Items!.sort((a, b) => a.pk - b.pk)
  return {
    TableName,
    from,
    to,
    state,
    /** These options exchange the two sides. */
    back: { from: forward.to, to: forward.from },
    read,
    start: (options: Partial<CopyOptions> = {}, more?: Partial<Surroundings>) =>
      startCopy(t, { ...base, ...options }, more),
    assertEqual: async () => t.deepEqual(await read(target), await read(source)),
  }
}

/**
 * Runs a workload again and again, lets inject.c fail another call each time, and prints the failed calls.
 *
 * Arguments: a folder, the kind of call, the distance between the failed calls, an errno, 1 for a late loss, and the
 * number of the first call that fails.
 */
import assert from 'node:assert/strict'
import { closeSync, mkdirSync, openSync, readFileSync, rmSync, writeSync } from 'node:fs'
import { join } from 'node:path'
import { SyncFailed } from '../../../server/engine/store/failure.ts'

export const [root, kind, stride, errno, late, first = '1'] = process.argv.slice(2)
export const folder = join(root!, 'faulty')

type Options = { part?: string; check?(): unknown }

let control = 0

/** Drops the bytes that a failed sync has left in the cache. */
export function evict(): void {
  writeSync(control, 'evict', 0)
}

/** Only calls on paths with `part` fail. `check` follows each run, when no call fails any more. */
export async function failEachCall(run: () => Promise<void>, { part = '/', check }: Options = {}): Promise<void> {
  const keepAlive = setInterval(() => {}, 1000)
  for (let count = Number(first); ; count += Number(stride)) {
    mkdirSync(folder)
    control = openSync(join(root!, 'fault'), 'w')
    writeSync(control, `${kind} ${count} ${errno} ${late} ${part}`, 0)
    const failedCall = () => readFileSync(join(root!, 'fault'), 'utf8')
    await run().finally(() => console.log(failedCall()))
    writeSync(control, '- 0 0 0', 0)
    closeSync(control)
    await check?.()
    rmSync(folder, { recursive: true })
    if (failedCall() === '') return clearInterval(keepAlive)
  }
}

/** One step may fail, and is repeated. It or a later one may then find that the files have lost their last commits. */
export async function runSteps(steps: (() => Promise<unknown>)[]): Promise<void> {
  const failures = new Set<boolean>()
  const run = (step: () => Promise<unknown>): Promise<unknown> =>
    step().catch(error => {
      const isLoss = error instanceof SyncFailed || error.cause instanceof SyncFailed
      if (error instanceof assert.AssertionError || failures.has(isLoss)) throw error
      failures.add(isLoss)
      return run(step)
    })
  for (const step of steps) await run(step)
}

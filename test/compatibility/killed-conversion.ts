/** Runs Tavola, and kills it at the step of a conversion that the variable `STEP` names. */

import { PartitionFiles } from '../../server/cluster/storage-node/partition-files.ts'
import { CompactedCopy } from '../../server/engine/replica/compaction.ts'
import { ThreadConverter } from '../../server/engine/store/conversion/converter.ts'

type Method = (...parameters: unknown[]) => Promise<unknown>

/** Kills the process as soon as a call of the method has ended with a result that `isIt` accepts. */
function killAfter<T extends object>(prototype: T, name: keyof T, isIt = (_: { share: number }) => true): void {
  const original = prototype[name] as Method
  const replacement: Method = async function (this: T, ...parameters) {
    const result = await original.apply(this, parameters)
    if (isIt(result as { share: number })) process.kill(process.pid, 'SIGKILL')
    return result
  }
  Object.assign(prototype, { [name]: replacement })
}

const STEPS = {
  copying: () => killAfter(ThreadConverter.prototype, 'step', ({ share }) => share < 0.5),
  verifying: () => killAfter(ThreadConverter.prototype, 'step', ({ share }) => share > 0.5 && share < 1),
  'catching up': () => killAfter(CompactedCopy.prototype, 'catchUp'),
  closed: () => killAfter(CompactedCopy.prototype, 'finish'),
  replaced: () => killAfter(PartitionFiles.prototype, 'replace'),
}

export type Step = keyof typeof STEPS

STEPS[process.env.STEP as Step]()
await import(new URL('../../bin/tavola.js', import.meta.url).href)

/** Runs Tavola, and kills it at the step of a conversion that the variable `STEP` names. */

import { systemFiles } from '../../server/base/files/filesystem.ts'
import { Converter } from '../../server/migrations/sqlite/converter.ts'

type Method = (...parameters: unknown[]) => Promise<unknown>
type Check = (result: { share: number }, firstParameter: string) => boolean

/** Kills the process as soon as a call of the method has ended that `isIt` accepts. */
function killAfter<T extends object>(owner: T, name: keyof T, isIt: Check = () => true): void {
  const original = owner[name] as Method
  const replacement: Method = async function (this: T, ...parameters) {
    const result = await original.apply(this, parameters)
    if (isIt(result as { share: number }, parameters[0] as string)) process.kill(process.pid, 'SIGKILL')
    return result
  }
  Object.assign(owner, { [name]: replacement })
}

const STEPS = {
  copying: () => killAfter(Converter.prototype, 'step', ({ share }) => share > 0 && share < 0.75),
  verifying: () => killAfter(Converter.prototype, 'step', ({ share }) => share > 0.75 && share < 1),
  verified: () => killAfter(Converter.prototype, 'step', ({ share }) => share === 1),
  installed: () => killAfter(systemFiles, 'rename', (_, path) => path.endsWith('.converting')),
  deleting: () => killAfter(systemFiles, 'remove', (_, path) => path.endsWith('.db-shm')),
}

export type Step = keyof typeof STEPS

STEPS[process.env.STEP as Step]()
await import(new URL('../../bin/tavola.js', import.meta.url).href)

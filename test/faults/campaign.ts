import { join } from 'node:path'
import type { ExecutionContext } from 'ava'
import { commitSeed } from '../../scripts/harness/commit-seed.ts'
import { run } from '../../scripts/process.ts'

/** Runs a campaign with the commit's seed, requires its success, and returns its report. */
export async function passCampaign(t: ExecutionContext, name: string, ...args: string[]): Promise<string> {
  const file = join(import.meta.dirname, '../campaigns', `${name}.ts`)
  const options = [`--seed=${commitSeed()}`, ...args]
  const { code, stdout, stderr } = await run(process.execPath, [file, ...options])
  t.log(stdout + stderr)
  // A suite's summary shows only the end of its output, where the failures are but not their logs.
  t.is(code, 0, `npm run campaign -- ${name} ${options.join(' ')}\n${stdout}${stderr}`)
  return stdout
}

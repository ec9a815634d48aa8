import { join } from 'node:path'
import type { ExecutionContext } from 'ava'
import { run } from '../../scripts/process.ts'

/** Runs a campaign as `npm run campaign` does, requires its success, and returns its report. */
export async function passCampaign(t: ExecutionContext, name: string, ...args: string[]): Promise<string> {
  const file = join(import.meta.dirname, '../campaigns', `${name}.ts`)
  const { code, stdout, stderr } = await run(process.execPath, [file, '--seed=3', ...args])
  t.log(stdout + stderr)
  // A suite's summary shows only the end of its output, where the failures are but not their logs.
  t.is(code, 0, `npm run campaign -- ${name} --seed=3 ${args.join(' ')}\n${stdout}${stderr}`)
  return stdout
}

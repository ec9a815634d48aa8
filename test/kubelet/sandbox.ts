/** Runs a script of `machine/` as root in namespaces and cgroups of its own, without a route out. */
import { randomUUID } from 'node:crypto'
import { existsSync } from 'node:fs'
import { mkdir, open, readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { cacheOf, type Fetch, present } from '../../scripts/cache.ts'
import { waitForSuccess } from '../../scripts/harness/wait.ts'
import { MACHINE_SYSTEM } from '../../scripts/kubelet/binaries.ts'
import { launch } from '../../scripts/process.ts'

export const SCRIPTS = fileURLToPath(new URL('machine', import.meta.url))
const START_MS = 15 * 60_000

export type Sandbox = {
  /** The sandbox sees this folder as /mnt/work. It is deleted at the end. */
  work: string
  /** These words before a command run it in the sandbox's network. */
  inNetwork: string[]
  stop(): Promise<void>
}

/** Errors: the program has not been fetched. */
export function folderOf(program: Fetch): string {
  const folder = present('kubelet', program)
  if (!folder) throw new Error(`${program.name} is missing. Run \`npm run fetch -- kubectl kubelet\`.`)
  return folder
}

/**
 * Resolves when the script has succeeded; its background processes go on. Each of `files` is readable below /mnt.
 * Errors: the script fails.
 */
export async function startSandbox(script: string[], files: Record<string, string>, logs: string): Promise<Sandbox> {
  const parent = join(cacheOf('kubelet'), 'sandboxes')
  await mkdir(parent, { recursive: true, mode: 0o700 })
  const work = join(parent, `tavola-${randomUUID()}`)
  const system = join(folderOf(MACHINE_SYSTEM), 'root.tar')
  const shared = Object.entries(files).map(pair => pair.join('='))
  const logPath = join(logs, `${script[0]}.log`)
  const log = await open(logPath, 'w')
  const guard = launch(['bash', join(SCRIPTS, 'guard.sh'), work, system, logs, ...shared, '--', ...script], {
    stdio: ['pipe', log.fd, log.fd],
    detached: true,
    endsItself: true,
  })
  await log.close()
  const stop = async () => {
    guard.child.stdin!.destroy()
    await guard.exit
    if (existsSync(work)) throw new Error(`The sandbox ${work} could not be removed. See ${logPath}.`)
  }

  const isReady = () => existsSync(join(work, 'ready'))
  try {
    await waitForSuccess(`${script[0]} has ended`, () => isReady() || guard.hasEnded(), { limitMs: START_MS })
    if (!isReady()) throw new Error(`${script[0]} failed:\n${(await readFile(logPath, 'utf8')).slice(-3000)}`)
  } catch (error) {
    await stop()
    throw error
  }
  const pid = (await readFile(join(work, 'pid'), 'utf8')).trim()
  return { work, inNetwork: ['nsenter', `--net=/proc/${pid}/ns/net`], stop }
}

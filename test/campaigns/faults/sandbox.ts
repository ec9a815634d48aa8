/**
 * A sandbox of network, mount and process namespaces. Faults stay inside it, and it disappears with the campaign. It
 * needs root.
 */
import { execFileSync } from 'node:child_process'
import { launch } from '../../../scripts/process.ts'

const INSIDE = 'TAVOLA_FAULTS_BOX'
const UNSHARE = ['--net', '--mount', '--pid', '--fork', '--kill-child', '--mount-proc']

export const isInBox = process.env[INSIDE] === '1'

/** Runs this program again in the sandbox. Returns its exit code, or undefined if namespaces are unavailable. */
export async function inBox(): Promise<number | undefined> {
  try {
    execFileSync('unshare', [...UNSHARE, 'ip', 'link', 'set', 'lo', 'up'], { stdio: 'ignore' })
  } catch {
    return undefined
  }
  const program = [process.execPath, ...process.execArgv, ...process.argv.slice(1)]
  const command = ['sh', '-c', 'ip link set lo up && exec "$@"', 'sh', ...program]
  const { child, exit } = launch(['unshare', ...UNSHARE, ...command], {
    stdio: 'inherit',
    env: { ...process.env, [INSIDE]: '1' },
  })
  // The terminal sends SIGINT to the child too, which shuts down cleanly.
  process.on('SIGINT', () => {})
  process.on('SIGTERM', () => child.kill('SIGKILL'))
  return (await exit).code ?? 1
}

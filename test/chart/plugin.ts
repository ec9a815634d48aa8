/** Runs `kubectl tavola` and the commands in the chart's messages against a test's cluster. */
import { execFile } from 'node:child_process'
import { dirname, join } from 'node:path'
import { promisify } from 'node:util'
import { kubernetesBinariesHere } from '../../scripts/kubernetes/binaries.ts'
import { CHECKOUT } from '../image/dockerfile.ts'
import type { Installation } from './installation.ts'

/** Errors: the command fails. */
export function runPlugin(tavola: Installation, ...args: string[]): Promise<{ stdout: string }> {
  return promisify(execFile)(kubernetesBinariesHere().kubectl, ['tavola', ...args], { env: environmentOf(tavola) })
}

/** Runs the indented commands of a refusal in a shell, and returns the value that it asks to set. */
export async function followAdvice(tavola: Installation, refusal: string): Promise<string> {
  const lines = refusal.match(/^ {2}\S.*$/gm)!.map(line => line.replace('--set', 'echo'))
  return (await runShell(tavola, lines.join('\n'))).trim().split('\n').at(-1)!
}

/** Returns the output. Errors: a command fails. */
export async function runShell(tavola: Installation, script: string): Promise<string> {
  return (await promisify(execFile)('sh', ['-ec', script], { env: environmentOf(tavola) })).stdout
}

function environmentOf({ kubernetes }: Installation): NodeJS.ProcessEnv {
  const PATH = [join(CHECKOUT, 'bin'), dirname(kubernetesBinariesHere().kubectl), process.env.PATH].join(':')
  return { KUBECONFIG: kubernetes.kubeconfig, HOME: kubernetes.folder, PATH }
}

/** Runs `kubectl tavola` against a test's cluster. */
import { execFile } from 'node:child_process'
import { dirname, join } from 'node:path'
import { promisify } from 'node:util'
import { kubernetesBinariesHere } from '../../scripts/kubernetes/binaries.ts'
import { CHECKOUT } from '../image/dockerfile.ts'
import type { Installation } from './installation.ts'

/** Errors: the command fails. */
export function runPlugin({ kubernetes }: Installation, ...args: string[]): Promise<{ stdout: string }> {
  const { kubectl } = kubernetesBinariesHere()
  const PATH = [join(CHECKOUT, 'bin'), dirname(kubectl), process.env.PATH].join(':')
  const env = { KUBECONFIG: kubernetes.kubeconfig, HOME: kubernetes.folder, PATH }
  return promisify(execFile)(kubectl, ['tavola', ...args], { env })
}

/**
 * `npm run suite -- oldest-kubernetes` runs the resource and chart tests on the oldest supported control plane.
 * Arguments replace the default test files. It needs micromamba.
 */
import { spawnSync } from 'node:child_process'
import { fetched } from '../cache.ts'
import { kubernetesBinariesHere, OLDEST_KUBERNETES } from './binaries.ts'

const TESTS = ['test/long/oldest-kubernetes.test.ts']

process.env.KUBEBUILDER_ASSETS = await fetched('kubernetes', OLDEST_KUBERNETES, console.error)
spawnSync(kubernetesBinariesHere()['kube-apiserver'], ['--version'], { stdio: 'inherit' })
const tests = process.argv.length > 2 ? process.argv.slice(2) : TESTS
const args = ['run', 'ava', '--', '--timeout=15m', '--concurrency=2', ...tests]
process.exitCode = spawnSync('npm', args, { stdio: 'inherit' }).status ?? 1

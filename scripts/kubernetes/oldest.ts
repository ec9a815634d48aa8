/**
 * `npm run suite -- oldest-kubernetes` runs the resource and chart tests on the oldest supported control plane.
 * Arguments replace the default test files. It needs micromamba.
 */
import { spawnSync } from 'node:child_process'
import { join } from 'node:path'
import { type Fetch, fetched, run } from '../cache.ts'
import { helmBinary, kubernetesBinaries } from './binaries.ts'

const TESTS = ['test/operator/resources.test.ts', 'test/chart/install.test.ts']
const OLDEST: Fetch = {
  name: 'kubernetes-conda',
  version: '1.32.3',
  from: 'conda-forge, by micromamba',
  fetch: (home, version) => {
    const flags = ['--yes', '--prefix', join(home, 'env'), '--override-channels', '--channel', 'conda-forge']
    return run('micromamba', ['create', ...flags, `kubernetes-server=${version}`])
  },
}

process.env.KUBEBUILDER_ASSETS = join(await fetched('kubernetes', OLDEST, console.error), 'env/bin')
const binaries = await kubernetesBinaries(console.error)
await helmBinary(console.error)
spawnSync(binaries['kube-apiserver'], ['--version'], { stdio: 'inherit' })
const tests = process.argv.length > 2 ? process.argv.slice(2) : TESTS
const args = ['run', 'ava', '--', '--timeout=15m', '--concurrency=1', ...tests]
process.exitCode = spawnSync('npm', args, { stdio: 'inherit' }).status ?? 1

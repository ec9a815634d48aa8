/**
 * Prepares a checkout for packing. npm runs this script for `npm pack`, `npm publish` and installations from a git URL.
 * It is plain JavaScript without dependencies, so that it works in a clean clone and with Node 20.
 */
import { execFileSync } from 'node:child_process'
import { realpathSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { installedNode, isSupported } from '../bin/runtime.js'

const root = dirname(dirname(fileURLToPath(import.meta.url)))
// `npm pack` prints its result on standard output, so everything else goes to standard error.
const options = { cwd: root, stdio: ['ignore', 2, 2] }

if (!isInstallInCheckout()) {
  // The archive contains the dependencies, so they must be those of the lock file. They also include Node 24.
  const flags = ['--prefix', '.', '--include=dev', '--include=optional', '--no-save', '--no-dry-run', '--no-global']
  execFileSync('npm', ['install', ...flags], { ...options, shell: process.platform === 'win32' })
  const node = isSupported(process.versions) ? process.execPath : installedNode()
  execFileSync(node, ['--no-warnings', join(root, 'scripts', 'build-lib.ts')], options)
}

/** npm also runs the script after `npm install` in a checkout, which runs the sources directly. */
function isInstallInCheckout() {
  const { npm_command: command, npm_config_local_prefix: project } = process.env
  return ['install', 'ci'].includes(command) && project !== undefined && realpathSync(project) === root
}

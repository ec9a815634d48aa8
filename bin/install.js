// npm runs this script after an installation. With a Node.js that can run Tavola, it normally has nothing to do.
// Otherwise it fetches two programs into Tavola's own folder, and leaves the project around that folder unchanged.
import { execFileSync } from 'node:child_process'
import { copyFileSync, existsSync, mkdirSync, mkdtempSync, readFileSync, renameSync, rmSync } from 'node:fs'
import { createRequire } from 'node:module'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { isSupported, OWN_NODE } from './runtime.js'

const BINDING = '@harperfast/rocksdb-js'
const NODE_VERSION = readJson(new URL('../package.json', import.meta.url)).devDependencies.node.replace('^', '')
const { platform, arch } = process

installEngine()
// In a checkout, npm runs this script with the `node` package, which is supported.
if (!isSupported(process.versions) && !existsSync(OWN_NODE)) installNode()

/** RocksDB's library is an optional package that asks for Node.js 22.18 or 24, so npm leaves it out on an older one. */
function installEngine() {
  // A checkout runs its sources even if it has been packed. The package has its libraries in lib/.
  const server = new URL(existsSync(new URL('../server', import.meta.url)) ? '../server/' : '../lib/', import.meta.url)
  const folder = dirname(dirname(createRequire(server).resolve(BINDING)))
  const manifest = join(folder, 'package.json')
  const name = `${BINDING}-${platform}-${arch}${libcSuffix()}`
  const version = readJson(manifest).optionalDependencies[name]
  // The binding looks here first. The next installation would delete a package that npm has not chosen itself.
  const target = join(folder, 'build', 'Release', 'rocksdb-js.node')
  const isInstalled = createRequire(manifest)
    .resolve.paths(name)
    .some(modules => existsSync(join(modules, name)))
  if (version && !existsSync(target) && !isInstalled) fetchFile(name, version, ({ main }) => main, target)
}

function libcSuffix() {
  if (platform !== 'linux') return ''
  return process.report.getReport().header.glibcVersionRuntime ? '-glibc' : '-musl'
}

/** The package `node` takes its program from the same packages, but would replace the `node` of the project's scripts. */
function installNode() {
  const system = platform === 'win32' ? 'win' : platform === 'darwin' && arch === 'arm64' ? 'bin-darwin' : platform
  try {
    fetchFile(`node-${system}-${arch}`, NODE_VERSION, ({ bin }) => bin.node, OWN_NODE)
  } catch (error) {
    // The project's installation goes on, because Tavola may later be run with a newer Node.js.
    console.error(`tavola: Node.js ${NODE_VERSION} could not be fetched. ${error.message}`)
  }
}

/** Installs a package into a temporary project, and keeps the file that `fileOf` selects from its manifest. */
function fetchFile(name, version, fileOf, target) {
  const project = mkdtempSync(join(tmpdir(), 'tavola-install-'))
  try {
    const options = [
      '--prefix',
      '.',
      '--no-global',
      '--include=dev',
      '--no-engine-strict',
      '--ignore-scripts',
      '--no-audit',
    ]
    runNpm(['install', `${name}@${version}`, ...options], project)
    const folder = join(project, 'node_modules', name)
    mkdirSync(dirname(target), { recursive: true })
    copyFileSync(join(folder, fileOf(readJson(join(folder, 'package.json')))), `${target}.part`)
    renameSync(`${target}.part`, target)
  } finally {
    rmSync(project, { recursive: true, force: true })
  }
}

/** Under another package manager, `npm_execpath` is a program with other options. */
function runNpm(args, cwd) {
  const { npm_execpath: manager = '' } = process.env
  // `npm pack` prints its result on standard output, so everything else goes to standard error.
  const options = { cwd, stdio: ['ignore', 2, 2] }
  if (manager.endsWith('npm-cli.js')) execFileSync(process.execPath, [manager, ...args], options)
  else execFileSync('npm', args, { ...options, shell: platform === 'win32' })
}

function readJson(path) {
  return JSON.parse(readFileSync(path, 'utf8'))
}

// npm runs this script after an installation. RocksDB's library for each platform is an optional package that asks for
// Node.js 22.18 or 24, so npm leaves it out on an older one, although Tavola brings its own. This script fetches it.
import { execFileSync } from 'node:child_process'
import { copyFileSync, existsSync, mkdirSync, mkdtempSync, readFileSync, renameSync, rmSync } from 'node:fs'
import { createRequire } from 'node:module'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'

const BINDING = '@harperfast/rocksdb-js'

const folder = dirname(dirname(createRequire(import.meta.url).resolve(BINDING)))
const manifest = join(folder, 'package.json')
const name = `${BINDING}-${process.platform}-${process.arch}${libcSuffix()}`
const version = JSON.parse(readFileSync(manifest, 'utf8')).optionalDependencies[name]
// The binding looks here first. The next installation would delete a package that npm has not chosen itself.
const target = join(folder, 'build', 'Release', 'rocksdb-js.node')

if (version && !existsSync(target) && !isInstalled()) install()

function libcSuffix() {
  if (process.platform !== 'linux') return ''
  return process.report.getReport().header.glibcVersionRuntime ? '-glibc' : '-musl'
}

function isInstalled() {
  return createRequire(manifest)
    .resolve.paths(name)
    .some(modules => existsSync(join(modules, name)))
}

function install() {
  const project = mkdtempSync(join(tmpdir(), 'tavola-install-'))
  try {
    const options = ['--prefix', project, '--no-global', '--no-engine-strict', '--ignore-scripts', '--no-audit']
    // `npm pack` prints its result on standard output, so everything else goes to standard error.
    execFileSync(process.execPath, [process.env.npm_execpath, 'install', `${name}@${version}`, ...options], {
      cwd: project,
      stdio: ['ignore', 2, 2],
    })
    mkdirSync(dirname(target), { recursive: true })
    copyFileSync(createRequire(join(project, 'package.json')).resolve(name), `${target}.part`)
    renameSync(`${target}.part`, target)
  } finally {
    rmSync(project, { recursive: true, force: true })
  }
}

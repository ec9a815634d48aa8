/**
 * Builds lib/ for the npm package. It has the server as JavaScript, because Node does not run TypeScript from
 * node_modules, the server's libraries, and the compiled console with those files of its libraries that a browser loads.
 */
import { mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { stripTypeScriptTypes } from 'node:module'
import { dirname, join, posix } from 'node:path'
import type { ConsoleBundle, ConsoleFiles } from '../server/gateway/http/console-bundle.ts'
import { findSources } from '../server/gateway/http/console-sources.ts'
import { billOfMaterials, type Library } from './bill-of-materials.ts'
import { vendorPackages } from './vendor-packages.ts'

const ROOT = dirname(import.meta.dirname)
const LIB = join(ROOT, 'lib')
const SOURCES = ['server', 'operator', 'stores']
/** The package needs neither these development dependencies nor those of the console. */
const TOOLS = /^(node|sucrase|@types\/.*)$/
/** The server imports these libraries of the console too. */
const SHARED_LIBRARIES = ['@exodus/bytes', '@noble/hashes']
const RELATIVE_TS_PATH = /'(\.\.?\/[\w./-]+)\.ts'/g
/** This matches a relative import, and a page's link to a library. */
const REFERENCE = /(?:\b(?:from|import)\s*\(?["'](?=\.)|\bhref="(?=vendor\/))([^"']+)/g
const MANIFEST = /^vendor\/(@[^/]+\/)?[^/]+\/package\.json$/
const LICENSE = /^vendor\/((?:@[^/]+\/)?[^/]+)\/licen[cs]e[^/]*$/i

rmSync(LIB, { recursive: true, force: true })
for (const file of SOURCES.flatMap(sourceFiles)) {
  const code = stripTypeScriptTypes(readFileSync(join(ROOT, file), 'utf8'))
  write(file.replace(/\.ts$/, '.js'), code.replace(RELATIVE_TS_PATH, "'$1.js'"))
}
const sources = await findSources()
write('console.json', JSON.stringify(await bundleOf(sources)))
write('console-licenses.txt', await licensesOf(sources))
const vendored = vendorPackages(serverLibraries(sources), ROOT, LIB).map(manifestIn)
const bill = billOfMaterials(manifestIn(ROOT), [...vendored, ...(await consoleLibraries(sources))])
write('sbom.spdx.json', JSON.stringify(bill, null, 2))

function manifestIn(folder: string): Library & { devDependencies: object } {
  return JSON.parse(readFileSync(join(folder, 'package.json'), 'utf8'))
}

function write(file: string, text: string): void {
  mkdirSync(dirname(join(LIB, file)), { recursive: true })
  writeFileSync(join(LIB, file), text)
}

function sourceFiles(folder: string): string[] {
  return readdirSync(join(ROOT, folder), { withFileTypes: true }).flatMap(entry => {
    const path = join(folder, entry.name)
    if (entry.isDirectory()) return entry.name === 'node_modules' ? [] : sourceFiles(path)
    return entry.name.endsWith('.ts') ? [path] : []
  })
}

function serverLibraries({ files }: ConsoleFiles): string[] {
  const { devDependencies } = manifestIn(ROOT)
  const isForConsole = (name: string) => !SHARED_LIBRARIES.includes(name) && files.has(`vendor/${name}/package.json`)
  return Object.keys(devDependencies).filter(name => !TOOLS.test(name) && !isForConsole(name))
}

function consoleLibraries({ files }: ConsoleFiles): Promise<Library[]> {
  const manifests = [...files].filter(([name]) => MANIFEST.test(name))
  return Promise.all(manifests.map(async ([, read]) => JSON.parse(await read())))
}

/** Takes the console's own files, those of the import map, and all that they refer to. */
async function bundleOf({ files, imports }: ConsoleFiles): Promise<ConsoleBundle> {
  const own = [...files.keys()].filter(name => !name.startsWith('vendor/') && !/\.(md|json)$/.test(name))
  const names = new Set([...own, ...Object.values(imports).map(url => posix.normalize(url))])
  const texts: Record<string, string> = {}
  for (const name of names) {
    const text = (texts[name] = await files.get(name)!())
    const targets = [...text.matchAll(REFERENCE)].map(([, path]) => posix.join(posix.dirname(name), path!))
    for (const target of targets) if (files.has(target)) names.add(target)
  }
  return { texts, imports }
}

async function licensesOf({ files }: ConsoleFiles): Promise<string> {
  const licenses = [...files].filter(([name]) => LICENSE.test(name))
  const texts = licenses.map(async ([name, read]) => `# ${LICENSE.exec(name)![1]}\n\n${await read()}`)
  return (await Promise.all(texts)).join('\n\n')
}

/** Finds the console's files in a checkout, compiles them for a browser, and makes the import map that leads to them. */
import { readdir, readFile } from 'node:fs/promises'
import { findPackageJSON } from 'node:module'
import { dirname, extname, join, relative, sep } from 'node:path'
import { fileURLToPath } from 'node:url'
import { transform } from 'sucrase'
import type { ConsoleFiles } from './console-bundle.ts'

/**
 * What the console may import from npm. A library must ship ES modules; its dependencies are added automatically. A
 * browser fetches a library only when a module imports it. Its files are at `vendor/PACKAGE/FILE`.
 */
export const LIBRARIES = [
  '@codemirror/autocomplete',
  '@codemirror/commands',
  '@codemirror/lang-json',
  '@codemirror/lang-sql',
  '@codemirror/language',
  '@codemirror/lint',
  '@codemirror/state',
  '@codemirror/view',
  '@exodus/bytes/encoding-browser.js',
  '@lezer/highlight',
  '@noble/hashes/hmac.js',
  '@noble/hashes/sha2.js',
  '@noble/hashes/utils.js',
  '@tanstack/virtual-core',
  'preact',
  'preact/hooks',
  'preact/jsx-runtime',
  'uplot',
]

/** The files and folders of `server/` that the console may import. They use nothing that a browser lacks. */
export const SHARED = [
  'base/collections/bounded-cache.ts',
  ...['bound', 'cache', 'paths', 'syntax'].map(name => `data/expression/${name}.ts`),
  'data/item-files/',
  ...['error-texts', 'errors', 'item', 'json', 'key', 'number', 'schema', 'size', 'value', 'vector'].map(
    name => `data/model/${name}.ts`,
  ),
  ...[
    'booleans',
    'conditions',
    'cursor',
    'faults',
    'keywords',
    'lexer',
    'literals',
    'parser',
    'paths',
    'statement',
    'syntax',
    'terms',
    'translation',
    'tree',
    'updates',
  ].map(name => `data/partiql/${name}.ts`),
]

type Exports = string | undefined | { [subpathOrCondition: string]: Exports }
type Manifest = { exports?: Exports; module?: string; main?: string; dependencies?: Record<string, string> }

/** `paths` has the path of each file by its name below `/console/`. */
type Sources = { paths: Map<string, string>; imports: Record<string, string> }

const SERVER = fileURLToPath(new URL('../..', import.meta.url))

export async function findSources(): Promise<ConsoleFiles> {
  const sources: Sources = { paths: new Map(), imports: {} }
  await addFolder(sources, join(SERVER, '..', 'console'), '')
  await addShared(sources)
  await addLibraries(sources)
  const files = new Map([...sources.paths].map(([name, path]) => [name, () => compile(path)]))
  return { files, imports: sources.imports }
}

async function compile(path: string): Promise<string> {
  const source = await readFile(path, 'utf8')
  const extension = extname(path)
  // Libraries expect a bundler to replace this.
  if (!extension.startsWith('.ts')) return source.replaceAll(/\bprocess\.env\.NODE_ENV\b/g, '"production"')
  return transform(source, {
    transforms: extension === '.tsx' ? ['typescript', 'jsx'] : ['typescript'],
    jsxRuntime: 'automatic',
    jsxImportSource: 'preact',
    production: true,
    disableESTransforms: true,
  }).code
}

/** A relative import of `server/` leaves `/console/`, so the import map leads it back. */
async function addShared({ paths, imports }: Sources): Promise<void> {
  for (const entry of SHARED) {
    const files = entry.endsWith('/') ? (await filesIn(join(SERVER, entry))).map(file => entry + file) : [entry]
    for (const file of files.filter(name => name.endsWith('.ts'))) {
      paths.set(`server/${file}`, join(SERVER, file))
      imports[`../server/${file}`] = `./server/${file}`
    }
  }
}

/** An import map has one version of each package, which is the one that is found first. */
async function addLibraries(sources: Sources): Promise<void> {
  const importers = new Map(LIBRARIES.map(specifier => [specifier, fileURLToPath(import.meta.url)]))
  for (const [specifier, importer] of importers) {
    const name = /^(@[^/]+\/)?[^/]+/.exec(specifier)![0]
    const path = findPackageJSON(name, importer)!
    const manifest: Manifest = JSON.parse(await readFile(path, 'utf8'))
    const prefix = `vendor/${name}/`
    if (!sources.paths.has(`${prefix}package.json`)) await addFolder(sources, dirname(path), prefix)
    sources.imports[specifier] = `./${prefix}${moduleOf(manifest, `.${specifier.slice(name.length)}`)}`
    for (const dependency of Object.keys(manifest.dependencies ?? {}))
      if (!importers.has(dependency)) importers.set(dependency, path)
  }
}

/** Returns the file of a package that `import` loads. */
function moduleOf({ exports, module, main }: Manifest, subpath: string): string {
  let target = typeof exports === 'object' ? (exports[subpath] ?? exports) : exports
  while (typeof target === 'object') target = target.import ?? target.browser ?? target.default
  return (target ?? module ?? main ?? 'index.js').replace(/^\.\//, '')
}

async function addFolder({ paths }: Sources, folder: string, prefix: string): Promise<void> {
  for (const file of await filesIn(folder)) paths.set(prefix + file, join(folder, file))
}

async function filesIn(folder: string): Promise<string[]> {
  return (await readdir(folder, { recursive: true, withFileTypes: true }))
    .filter(entry => entry.isFile())
    .map(entry => relative(folder, join(entry.parentPath, entry.name)).replaceAll(sep, '/'))
}

/**
 * Copies the server's libraries into the npm package. As dependencies, npm would merge them with those of the user's
 * project, upgrade the project's AWS SDK and link their commands. `bundleDependencies` would keep five times as many files.
 */
import { cpSync, existsSync, readFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import { join, relative, sep } from 'node:path'

type Manifest = {
  dependencies?: Record<string, string>
  peerDependencies?: Record<string, string>
  peerDependenciesMeta?: Record<string, { optional?: boolean }>
}

/** These match paths within a package. Native code is left out, so that the archive is the same on every system. */
const UNUSED = /\.([cm]?ts|map|node)$|(^|\/)\.|^(node_modules|tests?|docs?|examples?|benchmarks?)$|^(readme|changelog)/i
/** libsodium's package has the builds for all systems, so those that Tavola runs on are kept. */
const NATIVE = /node_modules\/sodium-native\/prebuilds\/(.+)$/
const SUPPORTED = /^(linux|darwin|win32)-[^/]+(\/[^/]+\.node)?$/
const FOR_BUNDLERS =
  /node_modules\/(@(aws-sdk|smithy)\/[^/]+\/dist-(es|types)|@opentelemetry\/[^/]+\/build\/es(m|next))$/

/** Copies the named packages and all that they require from `root` to the same paths below `target`. Returns their folders. */
export function vendorPackages(names: string[], root: string, target: string): string[] {
  const folders = new Set(names.map(name => folderOf(name, root)))
  for (const folder of folders) {
    const filter = (path: string) => isNeeded(slashed(path), slashed(relative(folder, path)))
    cpSync(folder, join(target, relative(root, folder)), { recursive: true, filter })
    for (const name of requiredBy(folder)) folders.add(folderOf(name, folder))
  }
  return [...folders]
}

function isNeeded(path: string, withinPackage: string): boolean {
  const native = NATIVE.exec(path)?.[1]
  return native ? SUPPORTED.test(native) : !UNUSED.test(withinPackage) && !FOR_BUNDLERS.test(path)
}

function requiredBy(folder: string): string[] {
  const manifest: Manifest = JSON.parse(readFileSync(join(folder, 'package.json'), 'utf8'))
  return Object.keys({ ...manifest.dependencies, ...manifest.peerDependencies }).filter(
    name => !name.startsWith('@types/') && !manifest.peerDependenciesMeta?.[name]?.optional,
  )
}

function folderOf(name: string, importer: string): string {
  // The slash keeps a package apart from the built-in module of the same name.
  const candidates = createRequire(join(importer, 'package.json')).resolve.paths(`${name}/`)!
  const folder = candidates.map(modules => join(modules, name)).find(existsSync)
  if (!folder) throw new Error(`${importer} requires ${name}, which is not installed.`)
  return folder
}

function slashed(path: string): string {
  return path.replaceAll(sep, '/')
}

// The files in this folder are plain JavaScript, so that an old Node.js can read them and so that the compile cache is
// enabled before the first TypeScript file is loaded.
import { existsSync } from 'node:fs'
import modules from 'node:module'
import { fileURLToPath } from 'node:url'

/** Imports a module of server/main/cli/ and calls its `run`. The published package has the compiled modules in lib/. */
export async function runModule(name) {
  // The cache holds executable code, so it must not be in the shared temporary folder.
  modules.enableCompileCache(fileURLToPath(new URL('../node_modules/.cache/tavola', import.meta.url)))
  const isSource = existsSync(new URL(`../server/main/cli/${name}.ts`, import.meta.url))
  const folder = new URL(isSource ? '../server/' : '../lib/server/', import.meta.url).href
  const [extension, format] = isSource ? ['.ts', 'module-typescript'] : ['.js', 'module']
  // Node.js checks the disk and the package scope for every import statement, which takes a quarter of the start time.
  // Imports between the server's own modules name exact files of a known format.
  const hooks = modules.registerHooks({
    resolve(specifier, context, next) {
      const isOwn = specifier.startsWith('.') && specifier.endsWith(extension) && context.parentURL?.startsWith(folder)
      if (!isOwn) return next(specifier, context)
      return { url: new URL(specifier, context.parentURL).href, format, shortCircuit: true }
    },
  })
  const { run } = await import(`${folder}main/cli/${name}${extension}`)
  await run(process.argv)
  hooks.deregister()
  modules.flushCompileCache()
}

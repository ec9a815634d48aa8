// Tells whether a Node.js can run Tavola, and finds another one that was installed with Tavola.
import { existsSync, realpathSync } from 'node:fs'
import { createRequire } from 'node:module'
import { dirname, join } from 'node:path'
import { fileURLToPath } from 'node:url'

const require = createRequire(import.meta.url)

/** install.js puts a Node.js here if the user's is too old. No PATH leads here, so the user's programs never run on it. */
export const OWN_NODE = fileURLToPath(
  new URL(`../runtime/node${process.platform === 'win32' ? '.exe' : ''}`, import.meta.url),
)

/** SQLite before 3.51.3 can corrupt a file when it resets the write-ahead log. Early Node.js 25 releases contain it too. */
export function isSupported({ node, sqlite = '0' }) {
  const rank = version => version.split('.').reduce((sum, part) => sum * 1000 + Number.parseInt(part, 10), 0)
  return rank(node) >= rank('24.15.0') && rank(sqlite) >= rank('3.51.3')
}

/** Returns the path of the installed package's own Node.js, or of the `node` package of a checkout, or undefined. */
export function installedNode() {
  if (existsSync(OWN_NODE)) return OWN_NODE
  try {
    const manifest = require.resolve('node/package.json')
    return realpathSync(join(dirname(manifest), require(manifest).bin.node))
  } catch {
    return undefined
  }
}

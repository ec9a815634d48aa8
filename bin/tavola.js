#!/usr/bin/env node
// The `tavola` command. With a Node.js that is too old, it runs again with the one that was installed with it.
import { createRequire } from 'node:module'
import { fileURLToPath } from 'node:url'
import { runModule } from './load.js'
import { installedNode, isSupported } from './runtime.js'

const require = createRequire(import.meta.url)

// Uncached items are read on Node's thread pool, and a network disk needs many reads at once. The pool takes its size
// from this variable when it is first used.
process.env.UV_THREADPOOL_SIZE = String(Math.max(64, Number(process.env.UV_THREADPOOL_SIZE) || 0))

if (isSupported(process.versions)) {
  if (process.env.TAVOLA_RELAUNCHED) stopWithLauncher()
  await runModule('command')
} else if (process.env.TAVOLA_RELAUNCHED) {
  refuse()
} else {
  relaunch(installedNode() ?? refuse())
}

function refuse() {
  console.error(
    `tavola: Node.js 24.15 or newer with SQLite 3.51.3 or newer is needed; this is ${process.versions.node}. ` +
      'Upgrade Node.js, or allow the install script of Tavola and run `npm rebuild tavola --foreground-scripts`, ' +
      'which fetches a Node.js for Tavola alone. In a checkout, run `npm install`.',
  )
  process.exit(1)
}

function relaunch(node) {
  const signals = ['SIGINT', 'SIGTERM', 'SIGHUP']
  const forward = signal => child.kill(signal)
  for (const signal of signals) process.on(signal, forward)
  const args = [...process.execArgv, fileURLToPath(import.meta.url), ...process.argv.slice(2)]
  const child = require('node:child_process').spawn(node, args, {
    stdio: ['inherit', 'inherit', 'inherit', 'ipc'],
    env: { ...process.env, TAVOLA_RELAUNCHED: '1' },
  })
  child.once('error', refuse)
  child.once('exit', (code, signal) => {
    if (signal === null) process.exit(code)
    for (const name of signals) process.off(name, forward)
    // The first process of a container cannot kill itself; it exits with the code that a shell would report.
    process.exitCode = 128 + require('node:os').constants.signals[signal]
    process.kill(process.pid, signal)
  })
}

/** SIGKILL cannot be forwarded. Without this, a killed launcher would leave the port and the data folder in use. */
function stopWithLauncher() {
  process.once('disconnect', () => process.kill(process.pid, 'SIGKILL'))
  process.channel?.unref()
}

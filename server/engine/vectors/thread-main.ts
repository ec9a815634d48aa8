/** The program of a vector thread. */
import { getPriority, platform, setPriority } from 'node:os'
import { parentPort } from 'node:worker_threads'
import { Channel } from '../../base/channel.ts'
import { cacheMethods } from './cache-methods.ts'
import { simdKernel } from './kernel.ts'

/** When cores are short, the request thread gets about three times the share of this one. */
const NICENESS = 5

try {
  // Only Linux keeps a priority for each thread.
  if (platform() === 'linux') setPriority(Math.min(19, getPriority() + NICENESS))
} catch {
  // A sandbox may forbid it. Searches then work at the usual priority.
}

const port = parentPort!
new Channel({ send: message => port.postMessage(message), on: port.on.bind(port) }).offer(cacheMethods(simdKernel))

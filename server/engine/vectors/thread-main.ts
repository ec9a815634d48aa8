/** The program of a vector thread. */
import { parentPort } from 'node:worker_threads'
import { Channel } from '../../base/threads/channel.ts'
import { lowerThreadPriority } from '../../base/threads/thread-priority.ts'
import { cacheMethods } from './cache-methods.ts'
import { simdKernel } from './kernel.ts'

/** When cores are short, the request thread gets about three times the share of this one. */
const NICENESS = 5

lowerThreadPriority(NICENESS)

const port = parentPort!
new Channel({ send: message => port.postMessage(message), on: port.on.bind(port) }).offer(cacheMethods(simdKernel))

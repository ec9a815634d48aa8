/** The program of a vector thread. */
import { parentPort } from 'node:worker_threads'
import { Channel } from '../../base/channel.ts'
import { cacheMethods } from './cache-methods.ts'
import { simdKernel } from './kernel.ts'

const port = parentPort!
new Channel({ send: message => port.postMessage(message), on: port.on.bind(port) }).offer(cacheMethods(simdKernel))

/**
 * Runs a Tavola process of the campaign. It answers a connection to `<pid>.sock` in the campaign's folder
 * with the memory that remains after a garbage collection.
 */
import { createRequire } from 'node:module'
import { createServer } from 'node:net'
import { join } from 'node:path'
import { setImmediate } from 'node:timers/promises'
import { getHeapSpaceStatistics, getHeapStatistics } from 'node:v8'

/**
 * All figures are bytes. `heapPages` is the largest size of the heap with its free space. `allocated` is all that the allocator has
 * handed out, which includes the buffers.
 */
export type Memory = { heap: number; heapPages: number; buffers: number; allocated: number }

const folder = process.env.LEAKS_FOLDER!
const allocated: () => number = createRequire(import.meta.url)(join(folder, 'allocator.node'))

/** The threads of the store collect their garbage at a message on this channel; see changes.ts. */
const threads = new BroadcastChannel('collect')
threads.unref()

// The caches get the sizes that they have in the smallest pod.
process.constrainedMemory = () => 512 * 2 ** 20

let heapPages = 0

async function measure(): Promise<Memory> {
  // V8 keeps the pages of a heap that shrinks, but no longer reports them.
  heapPages = Math.max(heapPages, getHeapStatistics().total_physical_size)
  threads.postMessage(null)
  gc!()
  // Native objects are freed after the collection that finds them, and may hold further objects.
  await setImmediate()
  gc!()
  // These spaces hold compiled code, which comes and goes for a long time.
  const spaces = getHeapSpaceStatistics().filter(({ space_name }) => !/code|trusted/.test(space_name))
  const heap = spaces.reduce((sum, { space_used_size }) => sum + space_used_size, 0)
  return { heap, heapPages, buffers: process.memoryUsage().arrayBuffers, allocated: allocated() }
}

createServer(async socket => socket.end(JSON.stringify(await measure())))
  .listen(join(folder, `${process.pid}.sock`))
  .unref()

await import(process.env.LEAKS_MAIN!)

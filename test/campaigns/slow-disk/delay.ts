/** This module is preloaded into the server. On SIGUSR2 it prints the longest event-loop delay since the last one. */
import { monitorEventLoopDelay } from 'node:perf_hooks'
import { isMainThread } from 'node:worker_threads'

if (isMainThread) {
  const delays = monitorEventLoopDelay({ resolution: 2 })
  delays.enable()
  const print = () => {
    console.log(`longest delay ${Math.round(delays.max / 1e6)}`)
    delays.reset()
  }
  // The timer lets the monitor record a delay that has only just ended.
  process.on('SIGUSR2', () => setTimeout(print, 10))
}

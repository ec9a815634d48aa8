/**
 * Keeps short-lived buffers from causing full garbage collections. V8 13 counts new buffers against the limit of the old
 * generation, which can lie only a few megabytes above a small heap, and frees them in a minor collection only at 128 MB
 * (nodejs/node#61967). A process that passes 10 MB per second on then stops for a full collection every second or two.
 */
import { availableParallelism } from 'node:os'
import { setFlagsFromString } from 'node:v8'
import { lowerPriorityOf } from '../../base/threads/thread-priority.ts'

const HELPER_NICENESS = 12

/** V8 reads these flags whenever it decides on a collection, so they work after its start, and for all threads. */
export function tuneCollector(): void {
  // The heap may double between full collections. By itself, V8 chooses a factor between 1.1 and 4.
  setFlagsFromString('--heap-growing-percent=100')
  // Other versions may lack the following flags, and would then print an error.
  if (!process.versions.v8.startsWith('13.')) return
  setFlagsFromString('--external-memory-accounted-in-global-limit')
  // Threads with a small heap must then start their own full collections; see base/threads/thread.ts.
  setFlagsFromString('--expose-gc')
  // A minor collection starts when new buffers have four times this size.
  setFlagsFromString('--scavenger-max-new-space-capacity-mb=4')
}

/**
 * Lowers the priority of V8's helper threads. On a busy machine, all threads of a pod divide the pod's CPU time, so the
 * request thread would get only a fifth of it while the four helpers mark or compile. The helpers still get all of it
 * whenever the request thread waits for them.
 */
export function preferRequestThread(): void {
  lowerPriorityOf('V8Worker', HELPER_NICENESS)
  if (availableParallelism() > 2 || !process.versions.v8.startsWith('13.')) return
  // With so few cores, helpers do not shorten a pause, and one that waits for a core lengthens it.
  for (const phase of ['scavenge', 'compaction', 'pointer-update', 'weak-ref-clearing'])
    setFlagsFromString(`--no-parallel-${phase}`)
}

/**
 * If the objects of one code location survive a burst, V8 allocates that location's later objects in the old generation
 * (pretenuring). The objects of finished requests then cause frequent full collections. Benchmarks show this only where
 * one process has all roles. A cluster gains nothing from this flag, and needs slightly more CPU with it.
 */
export function disablePretenuring(): void {
  setFlagsFromString('--no-allocation-site-pretenuring')
}

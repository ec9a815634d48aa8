/**
 * The variables that make a Tavola process run as in a pod of 1 GiB: it is told that limit, and has the heap and the
 * image's allocator settings of such a pod. The limit is not enforced, and the system's page cache is not bounded.
 */
export const POD_MIB = 1024

/** The block cache and the cache of repeatedly read items of such a process hold this much together. */
export const POD_CACHE_MIB = 96

const limitOf = (mib: number) =>
  `--max-old-space-size=${mib / 2} --import data:text/javascript,process.constrainedMemory=()=>${mib * 2 ** 20}`

export const POD_ENVIRONMENT = {
  NODE_OPTIONS: `${limitOf(POD_MIB)} --max-semi-space-size=16`,
  MALLOC_ARENA_MAX: '2',
  MALLOC_MMAP_THRESHOLD_: '500000',
  MALLOC_TRIM_THRESHOLD_: '8000000',
}

const EIGHT_CORES =
  "data:text/javascript,process.getBuiltinModule('os').availableParallelism=()=>8;process.getBuiltinModule('module').syncBuiltinESMExports()"

/** The chart's default storage pod on a node with eight cores. It has the largest caches and the most job threads. */
export const LARGE_POD_ENVIRONMENT = { ...POD_ENVIRONMENT, NODE_OPTIONS: `${limitOf(4096)} --import ${EIGHT_CORES}` }

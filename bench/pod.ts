/**
 * The variables that make a Tavola process run as in a pod of 1 GiB: it is told that limit, and has the heap and the
 * image's allocator settings of such a pod. The limit is not enforced, and the system's page cache is not bounded.
 */
export const POD_MIB = 1024

/** The block cache and the cache of decrypted items of such a process hold this much together. */
export const POD_CACHE_MIB = 96

const LIMIT = `data:text/javascript,process.constrainedMemory=()=>${POD_MIB * 2 ** 20}`

export const POD_ENVIRONMENT = {
  NODE_OPTIONS: `--max-old-space-size=${POD_MIB / 2} --max-semi-space-size=16 --import ${LIMIT}`,
  MALLOC_ARENA_MAX: '2',
  MALLOC_MMAP_THRESHOLD_: '131072',
}

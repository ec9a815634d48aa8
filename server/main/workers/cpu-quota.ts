/**
 * Reads the CPU quota of this process's control group. Node's `availableParallelism` misses the quotas of parent
 * groups, and those of cgroup v1.
 */
import { readFileSync } from 'node:fs'
import { posix } from 'node:path'
import type { Clock } from '../../base/clock.ts'
import type { ProcessCpu } from '../../cluster/storage-node/tasks/self-check.ts'

/** Returns a file's text, or an empty text if it cannot be read. */
export type ReadText = (path: string) => string

/** Captures the mounted group, the mount point, the type and the options from a line of mountinfo. */
const MOUNT = /^\S+ \S+ \S+ (\S+) (\S+) .* - (cgroup2?) \S+ (\S+)$/gm

/** Returns the lowest quota of the group and its visible ancestors in cores, or infinity if there is none. */
export function cpuQuota(read: ReadText = readText): number {
  const groups = [...read('/proc/self/cgroup').matchAll(/^\d+:([^:]*):(.*)$/gm)]
  const quotas = [...read('/proc/self/mountinfo').matchAll(MOUNT)].flatMap(([, root, folder, type, options]) => {
    const isV2 = type === 'cgroup2'
    if (!isV2 && !hasCpu(options!)) return []
    const group = groups.find(([, controllers]) => (isV2 ? controllers === '' : hasCpu(controllers!)))?.[2]
    if (group === undefined) return []
    return lineage(group, unescaped(root!), unescaped(folder!)).map(path => quotaOf(path, isV2, read))
  })
  return Math.min(...quotas)
}

/** Kubernetes can change the limit of a running container, so it is read again after this time. */
const QUOTA_MS = 5000

export function processCpu(clock: Clock): ProcessCpu {
  let last = { at: Number.NEGATIVE_INFINITY, cores: 0 }
  return {
    limit() {
      if (clock.monotonic() - last.at >= QUOTA_MS) last = { at: clock.monotonic(), cores: cpuQuota() }
      return last.cores
    },
    usedMs() {
      const { user, system } = process.cpuUsage()
      return (user + system) / 1000
    },
  }
}

function hasCpu(list: string): boolean {
  return list.split(',').includes('cpu')
}

/** Returns the folders from the mount point down to the group. A container often mounts only its own group. */
function lineage(group: string, root: string, mountPoint: string): string[] {
  const names = posix.relative(root, group).split('/')
  if (names[0] === '..' || group.split('/').includes('..')) return []
  return [mountPoint, ...names.map((_, i) => posix.join(mountPoint, ...names.slice(0, i + 1)))]
}

/** A group without a quota has `max` in version 2, and -1 in version 1. */
function quotaOf(folder: string, isV2: boolean, read: ReadText): number {
  const [quota, period] = isV2
    ? read(`${folder}/cpu.max`).split(' ')
    : [read(`${folder}/cpu.cfs_quota_us`), read(`${folder}/cpu.cfs_period_us`)]
  const cores = Number(quota) / Number(period)
  return cores > 0 ? cores : Number.POSITIVE_INFINITY
}

/** mountinfo writes spaces and backslashes in octal. */
function unescaped(path: string): string {
  return path.replace(/\\([0-7]{3})/g, (_, code) => String.fromCharCode(Number.parseInt(code, 8)))
}

function readText(path: string): string {
  try {
    return readFileSync(path, 'utf8')
  } catch {
    return ''
  }
}

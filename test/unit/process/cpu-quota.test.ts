/** The CPU quota is read from the files of /proc and /sys as hosts and containers have them. */
import test from 'ava'
import { cpuQuota } from '../../../server/main/workers/cpu-quota.ts'

const V2 = '30 24 0:26 / /cg rw,nosuid shared:4 - cgroup2 cgroup2 rw,nsdelegate\n'
const v1 = (root: string, options: string, folder = '/cg') =>
  `37 36 0:33 ${root} ${folder} rw - cgroup cgroup rw,${options}\n`
const limit = (folder: string, quota: number) => ({
  [`${folder}/cpu.cfs_quota_us`]: `${quota}\n`,
  [`${folder}/cpu.cfs_period_us`]: '100000\n',
})

function quota(groups: string, mounts: string, others: Record<string, string>): number {
  const files: Record<string, string> = { '/proc/self/cgroup': groups, '/proc/self/mountinfo': mounts, ...others }
  return cpuQuota(path => files[path] ?? '')
}

test('in cgroup v2, the lowest quota of the group and its parents counts', t => {
  const files = { '/cg/a/b:c/cpu.max': 'max 100000\n', '/cg/a/cpu.max': '150000 100000\n' }
  t.is(quota('0::/a/b:c\n', V2, files), 1.5)
  t.is(quota('0::/a/b:c\n', V2, { ...files, '/cg/a/b:c/cpu.max': '25000 50000\n' }), 0.5)
  t.is(quota('0::/\n', V2, { '/cg/cpu.max': '200000 100000\n' }), 2)
})

test('in cgroup v1, the quota counts wherever the cpu controller is mounted', t => {
  const files = { ...limit('/cg', -1), ...limit('/cg/a', 300_000), ...limit('/cg/a/b', -1) }
  for (const controllers of ['cpu', 'cpu,cpuacct', 'cpuacct,cpu'])
    t.is(quota(`3:cpuset:/\n2:${controllers}:/a/b\n0::/\n`, v1('/', controllers) + V2, files), 3, controllers)
  t.is(quota('2:cpu:/docker/1\n', v1('/docker/1', 'cpu', '/c\\040g'), limit('/c g', 200_000)), 2)
})

test('there is no quota without a limit, without cgroups, or from the group of another process', t => {
  t.is(quota('2:cpu:/\n', v1('/', 'cpu'), limit('/cg', -1)), Number.POSITIVE_INFINITY)
  t.is(quota('', '', {}), Number.POSITIVE_INFINITY)
  t.is(quota('2:cpu:/mine\n', v1('/other', 'cpu'), limit('/cg', 100_000)), Number.POSITIVE_INFINITY)
  t.is(quota('0::/../mine\n', V2, { '/cg/cpu.max': '100000 100000\n' }), Number.POSITIVE_INFINITY)
})

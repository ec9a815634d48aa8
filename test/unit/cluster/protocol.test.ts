import test, { type ExecutionContext } from 'ava'
import { LAST_RELEASE } from '../../../scripts/harness/builds.ts'
import { until } from '../../../scripts/harness/wait.ts'
import { systemClock } from '../../../server/base/clock.ts'
import { silent } from '../../../server/base/logger.ts'
import { systemRandom } from '../../../server/base/random.ts'
import { readClusterStatus } from '../../../server/cluster/controller/read-status.ts'
import { JobRunner } from '../../../server/cluster/jobs/job-runner.ts'
import { FLOOR, outdatedProcesses, PROTOCOL, RULES } from '../../../server/cluster/state/protocol.ts'
import { nodeKey } from '../../../server/cluster/state/records.ts'
import { LocalMetadata } from '../../../server/ports/metadata/local/local.ts'
import { runnerKey } from '../../../server/services/triggers/records.ts'

function cluster(t: ExecutionContext) {
  const metadata = new LocalMetadata(':memory:', systemRandom)
  t.teardown(() => metadata.close())
  const announce = (key: string, record: object) =>
    metadata.commit({ guards: [], puts: [{ key, value: JSON.stringify(record) }] })
  return { metadata, announce }
}

test('the floor is the last release, and no rule is at or below it', t => {
  t.true(LAST_RELEASE.version.startsWith(`${FLOOR.version}.`))
  t.deepEqual(
    Object.entries(RULES).filter(([, revision]) => revision <= FLOOR.revision),
    [],
  )
})

test('the status names the live processes below the floor', async t => {
  const { metadata, announce } = cluster(t)
  const reporters = { report: async () => [] }
  const problems = async () => (await readClusterStatus({ metadata, reporters, clock: systemClock })).problems
  await announce(nodeKey('a'), { node: 'a', protocol: FLOOR.revision })
  await announce(runnerKey('b'), { protocol: PROTOCOL + 1 })
  t.deepEqual(await outdatedProcesses(metadata), [])
  t.false((await problems()).some(({ reason }) => reason === 'OutdatedProcesses'))

  await announce(nodeKey('c'), { node: 'c', protocol: FLOOR.revision - 1 })
  await announce(runnerKey('d'), {})
  t.like(
    (await problems()).find(({ reason }) => reason === 'OutdatedProcesses'),
    { what: 'a version before 0.8 runs on the storage node c, an API server' },
  )
})

test('a job begins only when no process is below the floor, and maintenance goes on', async t => {
  const { metadata, announce } = cluster(t)
  await announce(runnerKey('old'), { protocol: FLOOR.revision - 1 })
  const [done, failures] = [new Set<string>(), [] as unknown[]]
  const task = (key: string) => ({ key, run: async () => void done.add(key) })
  const tasks = async () => [{ ...task('job'), job: { kind: 'backup', table: 'T' } }, task('maintenance')]
  const logger = { ...silent, error: (fields: object) => void failures.push(fields) }
  const runner = new JobRunner({ metadata, clock: systemClock, logger }, 'backup', [{ tasks }])
  t.teardown(() => runner.stop())
  await runner.start()
  await until(() => failures.length > 0 && done.size > 0)
  t.deepEqual([...done], ['maintenance'])
  await metadata.commit({ guards: [], deletes: [runnerKey('old')] })
  await until(() => runner.poll().then(() => done.has('job')))
})

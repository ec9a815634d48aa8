import test, { type ExecutionContext } from 'ava'
import { silent } from '../../../server/base/logger.ts'
import { systemRandom } from '../../../server/base/random.ts'
import { UpgradeCompletion } from '../../../server/cluster/controller/upgrade-completion.ts'
import { rewriteMetadata } from '../../../server/cluster/recovery/rewrite-metadata.ts'
import type { RecoveryDeps } from '../../../server/cluster/recovery/survey.ts'
import {
  addFence,
  createInstallation,
  fenceKey,
  isLockedOut,
  opening,
  readInstallationRecord,
  readStoredInstallation,
} from '../../../server/cluster/state/installation/installation.ts'
import { LOCKOUT_WAIT_MS } from '../../../server/cluster/state/installation/upgrade-times.ts'
import { FLOOR, PROTOCOL, revisionInForce } from '../../../server/cluster/state/protocol.ts'
import { nodeKey, partitionKey } from '../../../server/cluster/state/records.ts'
import { FENCES, REVISION, RUNNERS } from '../../../server/ports/metadata/keys.ts'
import { LocalMetadata } from '../../../server/ports/metadata/local/local.ts'
import { ManualClock } from '../../helpers/manual-clock.ts'

const NEXT = PROTOCOL + 1
const ABSENCE_MS = 20_000
const OLD_SERVER = `${RUNNERS}old`

function emptyMetadata(t: ExecutionContext) {
  const metadata = new LocalMetadata(':memory:', systemRandom)
  t.teardown(() => metadata.close())
  return metadata
}

/** The cluster has one new node with a partition, and its controller has the next revision. */
async function upgrading(t: ExecutionContext, repairAfterMs = ABSENCE_MS) {
  const [metadata, clock] = [emptyMetadata(t), new ManualClock()]
  const put = (key: string, record: object) =>
    metadata.commit({ guards: [], puts: [{ key, value: JSON.stringify(record) }] })
  const remove = (key: string) => metadata.commit({ guards: [], deletes: [key] })
  await metadata.commit({ guards: [], puts: opening({ id: 'id' }) })
  for (const revision of [PROTOCOL, NEXT]) await addFence(metadata, (await readStoredInstallation(metadata))!, revision)
  await put(partitionKey('p'), { id: 'p', replicas: ['a'] })
  await put(nodeKey('a'), { node: 'a', protocol: NEXT })
  const task = new UpgradeCompletion({ metadata, clock, logger: silent, revision: NEXT }, repairAfterMs)
  task.start()
  t.teardown(() => task.stop())
  async function after(ms: number): Promise<string> {
    await clock.advance(ms)
    if ((await revisionInForce(metadata)) === NEXT) return 'in force'
    return isLockedOut(await readInstallationRecord(metadata), PROTOCOL) ? 'locked out' : 'open'
  }
  return { metadata, task, put, remove, after }
}

test('the lockout waits for a long absence of old processes, and the rules wait for the permits', async t => {
  const { metadata, put, remove, after } = await upgrading(t)
  for (const key of [OLD_SERVER, nodeKey('spare')]) {
    t.is(await after(ABSENCE_MS), 'open')
    await put(key, { protocol: PROTOCOL })
    t.is(await after(2000), 'open')
    await remove(key)
  }
  const before = (await readStoredInstallation(metadata))!
  t.is(await after(ABSENCE_MS + 1000), 'locked out')
  t.false(await addFence(metadata, before, PROTOCOL))
  t.deepEqual(
    (await metadata.list(FENCES)).map(({ key }) => key),
    [fenceKey({ id: 'id' }, NEXT)],
  )
  t.is(await after(LOCKOUT_WAIT_MS), 'locked out')
  t.is(await after(1000), 'in force')
})

test('both steps wait for a node with replicas, and the rules for an old process that has slipped in', async t => {
  const { put, remove, after } = await upgrading(t)
  await remove(nodeKey('a'))
  t.is(await after(2 * ABSENCE_MS), 'open')
  await put(nodeKey('a'), { node: 'a', protocol: NEXT })
  t.is(await after(1000), 'locked out')
  await put(OLD_SERVER, { protocol: PROTOCOL })
  t.is(await after(2 * LOCKOUT_WAIT_MS), 'locked out')
  await remove(OLD_SERVER)
  await remove(nodeKey('a'))
  t.is(await after(2000), 'locked out')
  await put(nodeKey('a'), { node: 'a', protocol: NEXT })
  t.is(await after(1000), 'in force')
})

test('a new controller begins each wait again', async t => {
  const { task, after } = await upgrading(t)
  const elect = () => [task.stop(), task.start()]
  t.is(await after(ABSENCE_MS), 'open')
  elect()
  t.is(await after(ABSENCE_MS), 'open')
  t.is(await after(LOCKOUT_WAIT_MS), 'locked out')
  elect()
  t.is(await after(LOCKOUT_WAIT_MS), 'locked out')
  t.is(await after(1000), 'in force')
})

test('the way back ends after ten minutes, however late replicas are repaired', async t => {
  const { after } = await upgrading(t, Number.MAX_SAFE_INTEGER)
  t.is(await after(600_000), 'open')
  t.is(await after(1000), 'locked out')
})

test('a new installation has all rules, and admits no earlier version', async t => {
  const metadata = emptyMetadata(t)
  await createInstallation(metadata, 'id')
  t.is(await revisionInForce(metadata), PROTOCOL)
  t.true(isLockedOut(await readInstallationRecord(metadata), PROTOCOL - 1))
})

test('a recovery admits exactly the revisions that can read the restored records', async t => {
  for (const revision of [FLOOR.revision, NEXT]) {
    const metadata = emptyMetadata(t)
    const deps = { metadata, clock: new ManualClock() } as unknown as RecoveryDeps
    const copy = { id: 'id', revision: 1, time: 0, records: {} }
    await rewriteMetadata(deps, copy, new Map([[REVISION, String(revision)]]), { version: 0 })
    const record = (await readInstallationRecord(metadata))!
    t.deepEqual([isLockedOut(record, revision - 1), isLockedOut(record, revision)], [true, false])
    t.deepEqual(
      (await metadata.list(FENCES)).map(({ key }) => key),
      [fenceKey(record, revision)],
    )
  }
})

/** Tests that one wrong clock deletes nothing early, and that nothing stays stopped after its correction. */
import test, { type ExecutionContext } from 'ava'
import { KubeClient } from '../../../operator/kube/client.ts'
import { recorder } from '../../../operator/kube/recorder.ts'
import { ACCESS_KEYS } from '../../../operator/resources/access.ts'
import {
  BACKUPS,
  type Backup,
  RESTORE_REHEARSALS,
  type RestoreRehearsal,
  SCHEDULED_BACKUPS,
  type ScheduledBackup,
} from '../../../operator/resources/backup.ts'
import { conditionOf, timeOf } from '../../../operator/specs/conditions.ts'
import { progressOf } from '../../../operator/specs/progress.ts'
import { backupNameOf, expiredBackups } from '../../../operator/specs/schedule.ts'
import { silent } from '../../../server/base/logger.ts'
import { userKey } from '../../../server/gateway/access/records.ts'
import { flushTasks, ManualClock } from '../../helpers/manual-clock.ts'
import { ApiServer } from './apiserver.ts'
import { ISOLATED, NIGHTLY, SHOP, start, type Teams } from './teams.ts'
import { connectionTo } from './transport.ts'

const MINUTE_MS = 60_000
const HOUR_MS = 60 * MINUTE_MS
const DAY_MS = 24 * HOUR_MS
const YEAR_MS = 365 * DAY_MS
const AHEAD = { 'a day ahead': DAY_MS, 'a year ahead': YEAR_MS }
const SKEWS = { ...AHEAD, 'a year behind': -YEAR_MS }
const SKEW = 'OperatorClockSkew'
const SCHEDULE = { metadata: { namespace: 'shop', name: 'nightly' } } as ScheduledBackup
const policy = { Statement: [{ Effect: 'Allow', Action: 'dynamodb:GetItem', Resource: '*' }] }

function backupOf(due: number, created: number, backupStatus = 'AVAILABLE', stored = created): Backup {
  const name = backupNameOf(SCHEDULE, due)
  return {
    metadata: { namespace: 'shop', name, labels: NIGHTLY, creationTimestamp: timeOf(created) },
    spec: { table: 'orders', deletionPolicy: 'Retain' },
    status: { backupStatus, backupCreationDateTime: timeOf(stored) },
  }
}

function names(setup: Teams): string[] {
  return setup.kubernetes.list('backups').map(({ metadata }) => metadata.name)
}

function scheduleOf(setup: Teams): ScheduledBackup {
  return setup.kubernetes.get<ScheduledBackup>('scheduledbackups', 'shop/nightly')!
}

/** Starts an hourly schedule with a retention of one day. `before` are its Backups, which are two and one hours old. */
async function startSchedule(t: ExecutionContext): Promise<{ setup: Teams; hour: number; before: string[] }> {
  const setup = await start(t)
  const hour = Math.floor(setup.clock.now() / HOUR_MS) * HOUR_MS
  for (const time of [hour - HOUR_MS, hour]) await setup.client.create(BACKUPS, backupOf(time, time))
  await setup.client.create(SCHEDULED_BACKUPS, {
    ...SCHEDULE,
    spec: { table: 'orders', schedule: '@hourly', retention: { days: 1 } },
    status: { lastScheduleTime: timeOf(hour) },
  } as ScheduledBackup)
  await setup.pass()
  return { setup, hour, before: names(setup) }
}

for (const [skew, ms] of Object.entries(SKEWS)) {
  test(`schedules and retention wait while the operator is ${skew}, and then resume`, async t => {
    const { setup, hour, before } = await startSchedule(t)
    setup.ahead.operator = ms
    await setup.apply(SCHEDULED_BACKUPS, 'shop/nightly', { deadlineMinutes: 30 })
    t.deepEqual(names(setup), before)
    await setup.restart(() => setup.pass(HOUR_MS))
    t.deepEqual(names(setup), before)
    t.is(scheduleOf(setup).status!.lastScheduleTime, timeOf(hour))
    const stalled = conditionOf(scheduleOf(setup), 'Stalled')!
    t.like(stalled, { status: 'True', reason: SKEW })
    t.regex(stalled.message, ms > 0 ? /ahead of that of Kubernetes and ahead of that of Tavola/ : /behind that of/)
    setup.ahead.operator = 0
    await setup.pass()
    t.deepEqual(names(setup), [...before, backupNameOf(SCHEDULE, hour + HOUR_MS)])
    t.is(setup.reason(SCHEDULED_BACKUPS, 'shop/nightly'), 'Scheduled')
  })

  test(`keys are kept while the operator is ${skew}, but policies and revocations apply`, async t => {
    const setup = await start(t, ISOLATED)
    const user = () => setup.stored(userKey(SHOP, 'app'))
    await setup.apply(ACCESS_KEYS, 'shop/app', { policy, rotation: { intervalDays: 1 } })
    await setup.apply(ACCESS_KEYS, 'shop/app', { rotation: { revision: '2' } })
    await setup.apply(ACCESS_KEYS, 'shop/plain', { policy })
    const before = await user()
    setup.ahead.operator = ms
    await setup.apply(ACCESS_KEYS, 'shop/app', { rotation: { revision: '3' }, sourceNetworks: ['10.0.0.0/8'] })
    await setup.pass(MINUTE_MS)
    t.deepEqual(await user(), { ...before, sourceNetworks: ['10.0.0.0/8'] })
    t.deepEqual([setup.reason(ACCESS_KEYS, 'shop/app'), setup.reason(ACCESS_KEYS, 'shop/plain')], [SKEW, 'Active'])
    setup.ahead.operator = 0
    await setup.pass(MINUTE_MS)
    const { keys } = await user()
    t.is(keys.length, 3)
    t.is(setup.reason(ACCESS_KEYS, 'shop/app'), 'Active')
    setup.ahead.operator = ms
    await setup.apply(ACCESS_KEYS, 'shop/app', { rotation: { overlapSeconds: 0 } })
    t.deepEqual((await user()).keys, [keys[2]])
    await setup.apply(ACCESS_KEYS, 'shop/app', { rotation: { revision: '4' } })
    const [replacement, ...others] = (await user()).keys
    t.not(replacement.accessKeyId, keys[2].accessKeyId)
    t.deepEqual(others, [])
  })

  test(`a Backup that one of three clocks dated ${skew} keeps its place in the retention`, t => {
    const now = new ManualClock().now()
    const time = now - 2 * HOUR_MS
    const [oldest, newest] = [3, 1].map(hours => backupOf(now - hours * HOUR_MS, now - hours * HOUR_MS))
    const misdated = [
      backupOf(time + ms, time),
      backupOf(time, time + ms, 'AVAILABLE', time),
      backupOf(time, time, 'AVAILABLE', time + ms),
    ]
    for (const backup of misdated) {
      const backups = [oldest!, backup, newest!]
      t.deepEqual(expiredBackups(backups, { count: 1 }, now), [backup, oldest])
      t.deepEqual(expiredBackups(backups, { days: 1 }, now), [])
    }
  })
}

for (const source of ['Kubernetes', 'Tavola'] as const)
  test(`the operator continues while only the clock of ${source} is wrong`, async t => {
    const { setup, hour, before } = await startSchedule(t)
    setup.ahead[source] = YEAR_MS
    await setup.restart(() => setup.pass(DAY_MS))
    await setup.pass()
    t.deepEqual(names(setup), [before[1], backupNameOf(SCHEDULE, hour + DAY_MS)])
  })

test('an operator that starts with a wrong clock deletes nothing while no server answers', async t => {
  const { setup, before } = await startSchedule(t)
  await setup.restart(() => {
    setup.isSilent = true
    setup.ahead.operator = YEAR_MS
  })
  t.deepEqual(names(setup), before)
  t.is(setup.reason(SCHEDULED_BACKUPS, 'shop/nightly'), SKEW)
})

for (const [skew, ms] of Object.entries(AHEAD)) {
  test(`a schedule whose stored time is ${skew} recovers and reports failures`, async t => {
    const { setup, hour } = await startSchedule(t)
    const early = backupOf(hour + ms, setup.clock.now())
    await setup.restart(async () => {
      await setup.client.create(BACKUPS, early)
      const status = { lastScheduleTime: timeOf(hour + ms) }
      await setup.client.applyStatus(SCHEDULED_BACKUPS, { ...SCHEDULE, status } as never)
      await setup.pass(HOUR_MS)
    })
    const lastBackup = backupNameOf(SCHEDULE, hour + HOUR_MS)
    t.like(scheduleOf(setup).status, { lastScheduleTime: timeOf(hour + HOUR_MS), lastBackup })
    t.true(names(setup).includes(lastBackup))
    await setup.addBackup('nightly-0', 'FAILED')
    t.is(setup.reason(SCHEDULED_BACKUPS, 'shop/nightly', 'BackupsFailing'), 'BackupFailed')
    await setup.apply(SCHEDULED_BACKUPS, 'shop/nightly', { deadlineMinutes: 1, retention: null })
    await setup.pass(2 * MINUTE_MS)
    t.is(setup.reason(SCHEDULED_BACKUPS, 'shop/nightly', 'BackupsLate'), 'DeadlineMissed')
    await setup.restart(() => setup.pass(ms - HOUR_MS))
    t.true(names(setup).includes(`${early.metadata.name}b`), 'the time of the early Backup is not skipped')
  })

  test(`a key whose rotation time is ${skew} rotates and ends its overlap on time`, async t => {
    const setup = await start(t, ISOLATED)
    const user = () => setup.stored(userKey(SHOP, 'app'))
    // With all clocks ahead, the operator stores the same times as one that does not check its clock.
    await setup.restart(() => Object.assign(setup.ahead, { operator: ms, Kubernetes: ms, Tavola: ms }))
    await setup.apply(ACCESS_KEYS, 'shop/app', { policy, rotation: { intervalDays: 1, overlapSeconds: 60 } })
    await setup.apply(ACCESS_KEYS, 'shop/app', { rotation: { revision: '2' } })
    await setup.restart(() => Object.assign(setup.ahead, { operator: 0, Kubernetes: 0, Tavola: 0 }))
    const { keys } = await user()
    t.is(keys.length, 2)
    await setup.pass(2 * MINUTE_MS)
    t.deepEqual((await user()).keys, [keys[1]])
    await setup.restart(() => setup.pass(DAY_MS))
    t.is((await user()).keys.length, 2)
  })

  test(`a rehearsal does not time out while the operator is ${skew}, and recovers from such times`, async t => {
    const setup = await start(t)
    const rehearsal = () => setup.kubernetes.get<RestoreRehearsal>('restorerehearsals', 'shop/check')!
    const startTime = timeOf(setup.clock.now() + ms)
    const store = (status: object) =>
      setup.restart(() => setup.client.applyStatus(RESTORE_REHEARSALS, { ...rehearsal(), status } as never))
    const spec = { scheduledBackup: 'nightly', intervalHours: 1, timeoutMinutes: 2 }
    await setup.apply(RESTORE_REHEARSALS, 'shop/check', spec)
    const last = { backup: 'gone', table: 'gone', startTime, generation: 1, passed: true, message: 'It passed.' }
    await store({ last })
    await setup.addBackup('nightly-1', 'AVAILABLE')
    const { current } = rehearsal().status!
    t.is(current?.backup, 'nightly-1')
    setup.ahead.operator = ms
    await setup.pass()
    t.like(rehearsal().status, { current, last })
    t.is(setup.reason(RESTORE_REHEARSALS, 'shop/check'), SKEW)
    setup.ahead.operator = 0
    await store({ current: { ...current, startTime } })
    t.is(rehearsal().status!.last, undefined)
    await setup.pass(2 * MINUTE_MS)
    t.regex(rehearsal().status!.last!.message, /did not finish/)
  })
}

for (const [skew, ms] of Object.entries(SKEWS))
  test(`the deletion of a Backup settles for two seconds when its timestamp is ${skew}`, async t => {
    const setup = await start(t)
    const metadata = { namespace: 'shop', name: 'first' }
    const status = { backupStatus: 'AVAILABLE', backupArn: 'first' }
    await setup.client.create(BACKUPS, { metadata, spec: { table: 'orders', deletionPolicy: 'Delete' }, status })
    await setup.pass()
    await setup.client.merge(BACKUPS, { metadata: { ...metadata, deletionTimestamp: timeOf(setup.clock.now() + ms) } })
    await setup.pass(1900)
    t.deepEqual(setup.calls, [])
    await setup.pass()
    t.deepEqual(setup.calls, ['DeleteBackup'])
  })

test('progress that was written in the future is replaced', t => {
  const now = new ManualClock().now()
  const before = { percent: 10, summary: '10%', updateTime: timeOf(now + DAY_MS) }
  t.is(progressOf({ progress: 0.5, remainingMs: null }, before, now)?.percent, 50)
})

test('an event is repeated ten minutes after a clock that was ahead recorded it', async t => {
  const [clock, kubernetes] = [new ManualClock(), new ApiServer()]
  let ahead = YEAR_MS
  const record = recorder(
    new KubeClient(connectionTo(kubernetes)),
    { ...clock, now: () => clock.now() + ahead },
    silent,
    'one',
  )
  const counts: number[] = []
  for (const minutes of [0, 9, 1]) {
    await clock.advance(minutes * MINUTE_MS)
    record(SCHEDULE, 'Warning', 'Failed', 'It failed.')
    await flushTasks()
    counts.push(kubernetes.list('events').length)
    ahead = 0
  }
  t.deepEqual(counts, [1, 1, 2])
})

/** Tests that backups are deleted by their retention or on request, and never with their schedule or namespace. */
import test, { type ExecutionContext } from 'ava'
import { ApiError } from '../../../operator/dataplane/api.ts'
import { KubeError } from '../../../operator/kube/errors.ts'
import { BACKUPS, type Retention, SCHEDULED_BACKUPS } from '../../../operator/resources/backup.ts'
import { timeOf } from '../../../operator/specs/conditions.ts'
import { NIGHTLY, start } from './teams.ts'

const HOUR_MS = 3_600_000
const DAY_MS = 24 * HOUR_MS
const TERMINATING = new KubeError(403, 'Forbidden', 'unable to create new content in namespace shop')

/** Starts a schedule with the backups `a`, `b` and `c`, which are three, two and one days old. Names serve as ARNs. */
async function startSchedule(t: ExecutionContext, retention: Retention) {
  const setup = await start(t)
  const stored = new Map<string, object>()
  setup.api.call = async (operation, input) => {
    const { BackupArn } = input as { BackupArn: string }
    const BackupDescription = stored.get(BackupArn)
    if (!BackupDescription) throw new ApiError('BackupNotFoundException', BackupArn)
    if (operation === 'DeleteBackup') stored.delete(BackupArn)
    return { BackupDescription }
  }
  const schedule = () =>
    setup.apply(SCHEDULED_BACKUPS, 'shop/nightly', { table: 'orders', schedule: '@daily', suspend: true, retention })
  const add = async (name: string, days = 0, tableId = 'first') => {
    const time = setup.clock.now() - days * DAY_MS
    const BackupDetails = { BackupName: name, BackupStatus: 'AVAILABLE', BackupCreationDateTime: time / 1000 }
    stored.set(name, { BackupDetails, SourceTableDetails: { TableId: tableId } })
    await setup.client.create(BACKUPS, {
      metadata: { namespace: 'shop', name, labels: NIGHTLY, creationTimestamp: timeOf(time) },
      spec: { table: 'orders', deletionPolicy: 'Delete' },
      status: { backupStatus: 'AVAILABLE', backupArn: name, tableId },
    })
    await setup.pass()
  }
  /** Deletes all resources while Kubernetes answers new ones with `refusal`. */
  const deleteAll = async (refusal: KubeError) => {
    setup.kubernetes.before = async ({ method }) => {
      if (method === 'POST') throw refusal
    }
    await setup.remove(SCHEDULED_BACKUPS, 'shop/nightly')
    for (const name of ['a', 'b', 'c']) await setup.remove(BACKUPS, `shop/${name}`)
    setup.kubernetes.before = async () => {}
  }
  const leftAfter = async (ms: number) => {
    await setup.restart(() => setup.pass(ms))
    return [...stored.keys()].join('')
  }
  await setup.restart()
  await schedule()
  for (const [i, name] of ['a', 'b', 'c'].entries()) await add(name, 3 - i)
  return { setup, schedule, add, deleteAll, leftAfter }
}

test('the backups of a deleted schedule expire by its retention, except the newest', async t => {
  const { setup, leftAfter } = await startSchedule(t, { days: 4 })
  await setup.remove(SCHEDULED_BACKUPS, 'shop/nightly')
  t.deepEqual([await leftAfter(0), await leftAfter(DAY_MS), await leftAfter(9 * DAY_MS)], ['abc', 'bc', 'c'])
})

for (const refusal of [TERMINATING, new KubeError(405, 'MethodNotAllowed', 'the definition is terminating')])
  test(`backups outlive their resources and then expire: ${refusal.message}`, async t => {
    const { setup, deleteAll, leftAfter } = await startSchedule(t, { days: 4 })
    await deleteAll(refusal)
    t.deepEqual(setup.kubernetes.list('backups'), [])
    t.deepEqual([await leftAfter(0), await leftAfter(DAY_MS), await leftAfter(9 * DAY_MS)], ['abc', 'bc', 'c'])
    t.is((await setup.metadata.list('orphaned-backups/')).length, 1)
  })

test('a recreated schedule counts the earlier backups of the same table only', async t => {
  const { schedule, add, deleteAll, leftAfter } = await startSchedule(t, { count: 3 })
  await deleteAll(TERMINATING)
  await schedule()
  await add('x', 0, 'second')
  t.is(await leftAfter(0), 'abcx')
  await add('d')
  t.is(await leftAfter(0), 'bcxd')
})

test('Backups that are deleted by themselves take their backups along, even when a quota is used up', async t => {
  const { setup, deleteAll, leftAfter } = await startSchedule(t, { days: 4 })
  await deleteAll(new KubeError(403, 'Forbidden', 'exceeded quota: backups'))
  t.is(await leftAfter(0), '')
  t.deepEqual(await setup.metadata.list('retentions/'), [])
})

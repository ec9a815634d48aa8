/**
 * Records the table of the workload `items` before each round. That state is then restored, exported and imported beside
 * the writes. After the kill, each copy must be exact, or absent if its request was not answered.
 */
import { mkdir } from 'node:fs/promises'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { until, waitFor } from '../../../../scripts/harness/wait.ts'
import { type Api, CutOff, TABLE } from '../api.ts'
import { PATIENCE_MS, type Setting, type Workload } from '../workload.ts'
import { BUCKET, exportAt, importOf, type Job, restore, restoreTo } from './copy-jobs.ts'
import { rowsOf, type Whole, wholeOf } from './whole-table.ts'

export async function startCopies({ api, deployment: { buckets }, newRandom }: Setting): Promise<Workload> {
  const choices = newRandom()
  const counts = { 'exact copies': 0, 'jobs that had not begun': 0 }
  const accepted = new Set<Job>()
  let jobs: Job[] = []
  let exported: { id: string; wanted: Whole } | undefined
  const ask = async (job: Job): Promise<void> => {
    try {
      await job.ask(api)
      accepted.add(job)
    } catch (error) {
      if (!(error instanceof CutOff)) throw error
    }
  }
  const check = async (job: Job): Promise<void> => {
    const isDone = (await job.check(api)) === 'done'
    if (accepted.delete(job) && !isDone) throw new Error('A job that was accepted has vanished.')
    counts[isDone ? 'exact copies' : 'jobs that had not begun'] += 1
  }
  await mkdir(join(buckets, BUCKET), { recursive: true })
  await protect(api)
  return {
    async prepare(round) {
      const wanted = wholeOf(await rowsOf(api, TABLE))
      const time = Date.now()
      await sleep(2)
      jobs = [
        restore(`restored-${round}`, await backUp(api, `round-${round}`), wanted),
        restoreTo(`restored-to-${round}`, time, wanted),
        exportAt(buckets, `round-${round}`, time, wanted, id => (exported = { id, wanted })),
        ...(exported ? [importOf(`imported-${round}`, exported.id, exported.wanted)] : []),
      ]
    },
    async work() {
      await Promise.all(jobs.map(ask))
    },
    async moment() {
      await until(() => accepted.size === jobs.length, PATIENCE_MS)
      await sleep(choices.between(0, 600))
    },
    async check() {
      await Promise.all(jobs.map(check))
    },
    finish: async () => counts,
  }
}

async function protect(api: Api): Promise<void> {
  const PointInTimeRecoverySpecification = { PointInTimeRecoveryEnabled: true }
  await api('UpdateContinuousBackups', { TableName: TABLE, PointInTimeRecoverySpecification })
  const describe = (): Promise<object> => api('DescribeContinuousBackups', { TableName: TABLE })
  await until(async () => JSON.stringify(await describe()).includes('EarliestRestorable'))
}

/** Returns the ARN of the backup once it is available. */
async function backUp(api: Api, BackupName: string): Promise<string> {
  type Backup = { BackupDetails: { BackupArn: string; BackupStatus: string } }
  const { BackupArn } = ((await api('CreateBackup', { TableName: TABLE, BackupName })) as unknown as Backup)
    .BackupDetails
  const status = async (): Promise<string> =>
    ((await api('DescribeBackup', { BackupArn })).BackupDescription as unknown as Backup).BackupDetails.BackupStatus
  await waitFor('the backup is available', status, now => now === 'AVAILABLE', { limitMs: PATIENCE_MS, pauseMs: 25 })
  return BackupArn
}

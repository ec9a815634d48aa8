/** Follows the latest restorable time of a table with many partitions, all of which are written in every round. */
import { setTimeout as sleep } from 'node:timers/promises'
import { readArchive } from '../../server/services/backup/archives/latest-time.ts'
import { archiveKey } from '../../server/services/backup/records.ts'
import { ask, type Request } from '../client.ts'
import { anyPlace, below, type Dataset, itemText, TABLE } from '../disk/dataset.ts'
import { table } from '../report.ts'
import { withSite } from '../site.ts'
import { Traffic } from '../splits/traffic.ts'
import { areActive, untilShown } from '../table-status.ts'
import { createTable } from '../workload.ts'

const RATE = 300
const SAMPLES = 120
const SAMPLE_MS = 1000
const GOAL_SECONDS = 60
const DATASET: Dataset = { items: 1_000_000, bytes: 1000, perKey: 1, order: 'collections' }

export function timeArchive(partitions: number): Promise<string> {
  return withSite({ storageNodes: 3, servers: 2, partitions }, async ({ port, metadata, table: record }) => {
    await ask(port, 'CreateTable', createTable({ name: TABLE, ...DATASET }))
    await areActive(port, [TABLE])
    const PointInTimeRecoverySpecification = { PointInTimeRecoveryEnabled: true }
    await ask(port, 'UpdateContinuousBackups', { TableName: TABLE, PointInTimeRecoverySpecification })
    await untilShown(port, 'DescribeContinuousBackups', { TableName: TABLE }, 'LatestRestorable')
    // DescribeContinuousBackups would prompt a round of the archive, so its record is read instead.
    const { id, pointInTimeRecovery } = await record()
    const key = archiveKey(id, pointInTimeRecovery!.id)
    const lagSeconds = async () => (Date.now() - (await readArchive(metadata, key))!.record.latest) / 1000

    const traffic = new Traffic(port, put)
    const running = traffic.atRate(RATE)
    const lags: number[] = []
    while (lags.length < SAMPLES) lags.push(await sleep(SAMPLE_MS).then(lagSeconds))
    const { requests, seconds, failures } = traffic.takeWindow()
    traffic.stop()
    await running
    lags.sort((a, b) => a - b)
    const archived = (await record()).partitions.length
    const figures = [archived, requests / seconds, failures, lags[SAMPLES / 2]!, lags.at(-1)!].map(n => n.toFixed(0))
    return table(
      ['archived partitions', 'writes/s', 'failed', 'median lag s', 'longest lag s', 'goal'],
      [[...figures, lags.at(-1)! > GOAL_SECONDS ? 'MISSED' : 'met']],
    )
  })
}

function put(): Request {
  return ['PutItem', `{"TableName":"${TABLE}","Item":${itemText(DATASET, ...anyPlace(DATASET), below(1e6))}}`]
}

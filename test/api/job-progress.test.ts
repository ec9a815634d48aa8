/** The pages with the progress of backups, restores, imports and exports. */
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import test from 'ava'
import { sendSigned } from '../../server/gateway/http/signed-client.ts'
import { makeTempFolder } from '../helpers/temp.ts'
import { holdJobs, OWNER } from './held-jobs.ts'

const ACTIONS = ['DescribeBackup', 'DescribeExport', 'DescribeContinuousBackups', 'DescribeImport', 'DescribeTable']
const STRANGER = { ...keyFor('Anything'), account: '222222222222' }

function keyFor(action: string): typeof OWNER {
  return { accessKeyId: action.toUpperCase(), secretAccessKey: `the-secret-of-the-key-for-${action}` }
}

test('a page shows the progress of one job, to its account and with the permission to describe it', async t => {
  const folder = await makeTempFolder()
  t.teardown(folder.remove)
  const credentials = join(folder.path, 'keys.json')
  const limited = ACTIONS.map(action => {
    const Statement = [{ Effect: 'Allow', Action: `dynamodb:${action}`, Resource: '*' }]
    return { ...keyFor(action), policy: { Version: '2012-10-17', Statement } }
  })
  await writeFile(credentials, JSON.stringify({ accessKeys: [OWNER, STRANGER, ...limited] }))
  const { endpoint, BackupArn, ExportArn, ImportArn } = await holdJobs(t, { credentials })
  async function get(page: string, key: typeof OWNER): Promise<object | string> {
    const [path, query] = page.split('?')
    const request = { method: 'GET', url: `${endpoint}${path}?${new URLSearchParams(query)}`, headers: {} }
    const signer = { credentials: key, now: Date.now(), region: 'us-east-1', service: 'dynamodb' }
    const answer = JSON.parse(String((await sendSigned(request, signer, {})).body))
    return answer.__type?.split('#')[1] ?? answer
  }
  const pages: [page: string, answer: object][] = [
    [`/backup-progress?BackupArn=${BackupArn}`, { Progress: 0.1, RemainingSeconds: 600 }],
    [`/export-progress?ExportArn=${ExportArn}`, { ItemCount: 0, Progress: 0.2, RemainingSeconds: 1200 }],
    ['/recovery-progress?TableName=carts', { Progress: 0.3, RemainingSeconds: 1800 }],
    [`/import-progress?ImportArn=${ImportArn}`, { Progress: 0.4, RemainingSeconds: 2400 }],
    ['/table-progress?TableName=restored', { Progress: 0, WaitsForSpace: true }],
  ]
  for (const [at, [page, answer]] of pages.entries()) {
    for (const action of ACTIONS)
      t.deepEqual(await get(page, keyFor(action)), action === ACTIONS[at] ? answer : 'AccessDeniedException', page)
    // As in DynamoDB, these actions are invalid for an ARN of another account.
    t.is(await get(page, STRANGER), page.includes('Arn=') ? 'ValidationException' : 'ResourceNotFoundException', page)
  }
  // These tables have only jobs of other kinds.
  for (const page of ['/table-progress?TableName=carts', '/recovery-progress?TableName=orders'])
    t.deepEqual(await get(page, OWNER), {})
  t.is(await get('/backup-progress?BackupArn=orders', OWNER), 'ValidationException')
})

/** The progress of a new index in the status, and on its page. */
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import test from 'ava'
import { eventually, until, waitFor } from '../../scripts/harness/wait.ts'
import type { ClusterStatus } from '../../server/cluster/controller/cluster-status.ts'
import { statusText } from '../../server/cluster/controller/status-text.ts'
import { sendSigned } from '../../server/gateway/http/signed-client.ts'
import { holdBuild } from '../api/held-build.ts'
import { OWNER } from '../api/held-jobs.ts'
import { makeTempFolder } from '../helpers/temp.ts'

test.serial(
  'the status shows the whole build, also after a change of the leader, until the index is active',
  async t => {
    const { endpoint, nodes, release } = await holdBuild(t)
    const read = async () => (await (await fetch(`${endpoint}/admin/cluster`)).json()) as ClusterStatus
    const leaderIn = ({ partitions }: ClusterStatus) => partitions.find(({ name }) => name === 'orders/1')!.leader
    const before = await waitFor('the build has a pace', read, ({ indexBuilds }) =>
      Boolean(indexBuilds?.[0]?.remainingMs),
    )
    const build = before.indexBuilds![0]!
    t.like(build, { table: 'orders', index: 'byOwner', partitions: 2 })
    t.true(build.progress > 0 && build.progress < 1, `${build.progress}`)
    t.regex(statusText(before, false), /Index builds\n.*\n {2}orders {2}byOwner {2}\[[#.]+\] \d+% +\d of 2 +\d/)

    await nodes.get(leaderIn(before)!)!.close()
    const after = await waitFor('another node leads', read, status => leaderIn(status) !== null)
    t.not(leaderIn(after), leaderIn(before))
    await until(async () => (await read()).indexBuilds![0]!.progress >= build.progress)

    release()
    await eventually(async () => (await read()).indexBuilds, undefined)
  },
)

test.serial('the page shows the build to its account, with the permission to describe the table', async t => {
  const folder = await makeTempFolder()
  t.teardown(folder.remove)
  const keyFor = (action: string) => {
    const policy = {
      Version: '2012-10-17',
      Statement: [{ Effect: 'Allow', Action: `dynamodb:${action}`, Resource: '*' }],
    }
    return { accessKeyId: action.toUpperCase(), secretAccessKey: `the-secret-of-the-key-for-${action}`, policy }
  }
  const [describer, reader] = [keyFor('DescribeTable'), keyFor('GetItem')]
  const stranger = { ...keyFor('Describe*'), accessKeyId: 'STRANGER', account: '222222222222' }
  const credentials = join(folder.path, 'keys.json')
  await writeFile(credentials, JSON.stringify({ accessKeys: [OWNER, describer, reader, stranger] }))
  const { endpoint, release } = await holdBuild(t, { credentials })
  async function get(key: typeof OWNER) {
    const request = { method: 'GET', url: `${endpoint}/index-progress?TableName=orders`, headers: {} }
    const signer = { credentials: key, now: Date.now(), region: 'us-east-1', service: 'dynamodb' }
    return JSON.parse(String((await sendSigned(request, signer, {})).body))
  }
  const page = await waitFor(
    'the build has a pace',
    () => get(describer),
    page => page.RemainingSeconds > 0,
  )
  t.is(page.IndexName, 'byOwner')
  t.true(page.Progress > 0 && page.Progress < 1)
  t.regex((await get(reader)).__type, /AccessDeniedException$/)
  t.regex((await get(stranger)).__type, /ResourceNotFoundException$/)
  release()
  await eventually(() => get(describer), {})
})

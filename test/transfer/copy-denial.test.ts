/** `tavola copy --deny-writes` never leaves its source closed without saying how to open it. */
import test, { type ExecutionContext } from 'ava'
import { launchTavola } from '../../scripts/harness/process.ts'
import { run } from '../../scripts/process.ts'
import type { CopyOptions } from '../../server/tools/transfer/copy/options.ts'
import { connect } from '../../server/tools/transfer/endpoint.ts'
import { createTable } from '../../server/tools/transfer/tables.ts'
import { keyOf, policyOf, SHOP, tableOf, writeCredentials } from '../api/access.ts'
import { refusal, startOwnApi } from '../api/api.ts'
import { answerOf, type Json, refusalOf, startApiProxy } from '../helpers/api-proxy.ts'
import { tempFolder } from '../helpers/temp.ts'
import { DEFAULTS, startCopy } from './copying.ts'

const ARN = `arn:aws:dynamodb:us-east-1:${SHOP}:table/one`
const credentials = keyOf('mover')

async function setUp(t: ExecutionContext, names = ['one']) {
  const state = await tempFolder(t)
  const file = await writeCredentials(state, { mover: { policy: policyOf({}) } })
  const source = await startOwnApi(t, { inMemory: true, auth: 'required', credentials: file })
  const target = await startOwnApi(t, { inMemory: true })
  const from = await startApiProxy(source.node.endpoint)
  const to = await startApiProxy(target.node.endpoint)
  for (const proxy of [from, to]) t.teardown(proxy.close)
  const application = connect({ url: source.node.endpoint, credentials })
  for (const name of names) await createTable(application, tableOf(name) as never)
  const options = {
    ...DEFAULTS,
    follow: true,
    switch: true,
    denyWrites: true,
    state,
    tables: names.map(name => ({ source: name, target: name })),
    from: { url: from.url, credentials, retrySeconds: 5 },
    to: { url: to.url },
  }
  return {
    from,
    to,
    state,
    application,
    start: (more?: Partial<CopyOptions>) => startCopy(t, { ...options, ...more }, { timing: { policyMs: 60_000 } }),
    write: () => refusal(application.call('PutItem', { TableName: 'one', Item: { pk: { S: 'a' } } })),
  }
}

test.serial('a denial is undone if another table refuses its own, although no read shows the policy yet', async t => {
  const { from, start, write } = await setUp(t, ['one', 'two'])
  from.intercept = ({ operation, input }) => {
    if (operation === 'GetResourcePolicy') return refusalOf('PolicyNotFoundException')
    const isRefused = operation === 'PutResourcePolicy' && input.ResourceArn !== ARN
    return isRefused ? refusalOf('AccessDeniedException', 'No') : undefined
  }
  const copy = start()
  await t.throwsAsync(copy.finish(), { message: /AccessDeniedException: No$/ })
  t.regex(copy.output.messages, /one: Writes at .* are allowed again/)
  t.is(await write(), 'done')
})

test.serial('a denial whose answer was lost is undone when a read shows it', async t => {
  const { from, start, write } = await setUp(t)
  let puts = 0
  let staleReads = 5
  from.intercept = async ({ operation, forward }) => {
    if (operation === 'GetResourcePolicy' && puts > 0 && staleReads-- > 0) return refusalOf('PolicyNotFoundException')
    if (operation !== 'PutResourcePolicy') return undefined
    return ++puts > 1 ? refusalOf('AccessDeniedException', 'No') : forward().then(() => 'drop' as const)
  }
  await t.throwsAsync(start().finish(), { message: /AccessDeniedException: No$/ })
  t.is(await write(), 'done')
})

test.serial('if the writes cannot be allowed, the last line is a command that allows them', async t => {
  const { from, to, application, start, write } = await setUp(t)
  const Condition = { StringEquals: { 'aws:username': "it's $HOME" } }
  const Policy = JSON.stringify(policyOf({ Effect: 'Deny', Principal: '*', Resource: ARN, Condition }))
  await application.call('PutResourcePolicy', { ResourceArn: ARN, Policy })
  let puts = 0
  from.intercept = ({ operation }) =>
    operation === 'PutResourcePolicy' && ++puts > 1 ? refusalOf('AccessDeniedException') : undefined
  to.intercept = () => (puts > 0 ? refusalOf('AccessDeniedException') : undefined)
  const lastLine = async () =>
    (await t.throwsAsync(start().finish(), { message: /WRITES TO one MAY STILL BE DENIED/ })).message.split('\n').at(-1)
  const command = await lastLine()
  t.is(await lastLine(), command, 'a run that cannot even reach the target says so too')
  t.regex(await write(), /AccessDeniedException/)

  const words = (await run('sh', ['-c', `printf '%s\\n' ${command}`])).stdout.split('\n')
  const option = (name: string) => words[words.indexOf(`--${name}`) + 1]
  t.deepEqual(words.slice(0, 5), ['aws', 'dynamodb', 'put-resource-policy', '--endpoint-url', from.url])
  t.deepEqual(JSON.parse(option('policy')!), JSON.parse(Policy))
  const input = { ResourceArn: option('resource-arn'), ExpectedRevisionId: option('expected-revision-id') }
  await application.call('PutResourcePolicy', { ...input, Policy })
  t.is(await write(), 'done')
})

test.serial('Ctrl-C allows the writes again', async t => {
  const { from, to, state, write } = await setUp(t)
  const flags = ['--from', from.url, '--to', to.url, '--state', state, '--quiet-seconds=3600']
  const env = { AWS_ACCESS_KEY_ID: credentials.accessKeyId, AWS_SECRET_ACCESS_KEY: credentials.secretAccessKey }
  const copy = launchTavola(['one', ...flags, '--switch', '--deny-writes', '--yes'], { command: ['copy'], env })
  await copy.prints(/aws dynamodb delete-resource-policy.*Writes are denied/s)
  t.regex(await write(), /AccessDeniedException/)
  t.like(await copy.kill('SIGINT'), { code: 1 })
  t.regex(copy.stderr(), /are allowed again.*stopped by SIGINT/s)
  t.is(await write(), 'done')
})

test.serial('a switch waits for bulk puts and denies new ones, but not the replication of AWS', async t => {
  const { from, application, start, write } = await setUp(t)
  const bulk = { BulkOperationArn: 'bulk', BulkOperationStatus: 'IN_PROGRESS', TableDetails: [{ TableName: 'one' }] }
  from.intercept = ({ operation }) =>
    /BulkOperation/.test(operation)
      ? answerOf({ BulkOperationsSummaryList: [bulk], BulkOperationDescription: bulk })
      : undefined
  const copy = start()
  const exit = copy.finish()
  await copy.says('The bulk operation bulk writes to the source')
  t.is(await write(), 'done')
  bulk.BulkOperationStatus = 'COMPLETED'
  t.is(await exit, 0)
  const starting = application.call('StartBulkPutItems', {
    TableName: 'one',
    ClientToken: 'token',
    InputS3Configuration: { S3Bucket: 'files', S3KeyPrefix: 'in', InputFormat: 'DYNAMODB_JSON' },
    OutputS3Configuration: { S3Bucket: 'files', S3KeyPrefix: 'out', OutputType: ['ERROR'] },
  })
  t.regex(await refusal(starting), /dynamodb:BulkPutItems.*explicit deny/)
  const { Policy } = await application.call<Json>('GetResourcePolicy', { ResourceArn: ARN })
  t.deepEqual(JSON.parse(Policy).Statement[0].Condition, {
    ArnNotLike: { 'aws:PrincipalArn': 'arn:aws:iam::*:role/aws-service-role/*' },
    BoolIfExists: { 'aws:PrincipalIsAWSService': 'false' },
  })
})

test.serial('no denial is added if its effect cannot be checked', async t => {
  const { from, start, write } = await setUp(t)
  from.intercept = ({ operation }) =>
    /^(DeleteItem|ListBulkOperations)$/.test(operation) ? refusalOf('AccessDeniedException') : undefined
  const copy = start()
  await t.throwsAsync(copy.finish(), { message: /is already denied/ })
  t.regex(copy.output.messages, /Make sure that no bulk put writes/)
  t.is(await write(), 'done')
})

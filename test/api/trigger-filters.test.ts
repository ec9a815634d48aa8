/** The filters of event source mappings, on the records of a real stream. */
import { CreateEventSourceMappingCommand } from '@aws-sdk/client-lambda'
import test from 'ava'
import { Metrics } from '../../scripts/harness/metrics.ts'
import { until } from '../../scripts/harness/wait.ts'
import { parsePattern } from '../../server/services/triggers/filter/pattern.ts'
import { refusalOf } from '../../server/services/triggers/filter/refusal.ts'
import { Receiver } from '../helpers/receiver.ts'
import { makeTable, startApi } from './api.ts'
import { type Event, type EventRecord, Mappings } from './mappings.ts'
import { withStream } from './streams.ts'

const functions = await Receiver.start()
const { node, db, docs } = await startApi({ functionEndpoint: functions.url } as object)
const mappings = new Mappings(node.endpoint)
test.after.always(() => functions.close())
test.after.always(() => mappings.lambda.destroy())

async function table(): Promise<{ TableName: string; EventSourceArn: string }> {
  const TableName = await makeTable(db, { key: 'pk:S', more: withStream() })
  return { TableName, EventSourceArn: (await db.describeTable({ TableName })).Table!.LatestStreamArn! }
}

const criteria = (pattern: object) => ({ Filters: [{ Pattern: JSON.stringify(pattern) }] })

function recordsTo(name: string): EventRecord[] {
  return functions.received
    .filter(({ path }) => path.includes(`/${name}/`))
    .flatMap(({ body }) => (JSON.parse(body) as Event).Records)
}

const SELECTING: [name: string, pattern: object][] = [
  ['dotted', { 'dynamodb.NewImage.status.S': ['paid'] }],
  ['changed', { eventName: ['MODIFY'], 'dynamodb.OldImage.status.S': [{ 'anything-but': ['paid'] }] }],
  ['wildcard', { 'dynamodb.NewImage': { status: { S: [{ wildcard: 'p*d' }] } } }],
  ['cidr', { 'dynamodb.NewImage.client.ip.S': [{ cidr: '10.1.0.0/16' }] }],
  ['any-case', { 'dynamodb.NewImage.status.S': [{ prefix: { 'equals-ignore-case': 'PA' } }] }],
  ['excluding', { 'dynamodb.NewImage.status.S': [{ 'anything-but': { prefix: ['op', 'new'] } }] }],
]

for (const [FunctionName, pattern] of SELECTING)
  test(`the filter ${JSON.stringify(pattern)} selects the payment`, async t => {
    const { TableName, EventSourceArn } = await table()
    await mappings.make(t, { EventSourceArn, FunctionName, FilterCriteria: criteria(pattern) })
    await docs.put({ TableName, Item: { pk: 'a', status: 'open', 'client.ip': '10.2.0.1' } })
    await docs.put({ TableName, Item: { pk: 'a', status: 'paid', 'client.ip': '10.1.0.1' } })
    await until(() => recordsTo(FunctionName).length > 0)
    t.deepEqual(
      recordsTo(FunctionName).map(({ eventName }) => eventName),
      ['MODIFY'],
    )
  })

test('the dropped records are counted in the mapping and in the metrics', async t => {
  const { TableName, EventSourceArn } = await table()
  const FilterCriteria = criteria({ 'dynamodb.Keys.pk.S': ['wanted'] })
  const id = await mappings.make(t, {
    EventSourceArn,
    FunctionName: 'counted',
    FilterCriteria,
    ParallelizationFactor: 3,
  })
  // The SDK drops members that Lambda does not have. The open server checks only the form of the signature.
  const authorization =
    'AWS4-HMAC-SHA256 Credential=test/20270101/us-east-1/lambda/aws4_request, SignedHeaders=host, Signature=0'
  const headers = { authorization, 'x-amz-date': '20270101T000000Z' }
  const shown = async () => {
    const response = await fetch(`${node.endpoint}/2015-03-31/event-source-mappings/${id}`, { headers })
    return (await response.json()) as { FilteredRecords: number; LastProcessingResult: string }
  }
  t.like(await shown(), { FilteredRecords: 0, LastProcessingResult: 'No records processed' })
  for (const pk of 'abcde') await docs.put({ TableName, Item: { pk } })
  await until(async () => (await shown()).FilteredRecords >= 5)
  t.is((await mappings.show(id)).LastProcessingResult, 'No records processed (5 filtered out)')

  await mappings.change(id, { Enabled: false }, 'Disabled')
  for (const pk of ['f', 'wanted']) await docs.put({ TableName, Item: { pk } })
  await mappings.change(id, { Enabled: true }, 'Enabled')
  await until(async () => (await shown()).LastProcessingResult === 'OK' && (await shown()).FilteredRecords >= 6)
  t.is((await shown()).FilteredRecords, 6)
  const metrics = new Metrics(await (await fetch(`${node.endpoint}/metrics`)).text())
  t.is(
    metrics.value('tavola_trigger_filtered_records_total', { table: TableName, function: 'counted', trigger: id }),
    6,
  )
})

test('a filter that cannot match is refused with the reason', async t => {
  const { EventSourceArn } = await table()
  const FilterCriteria = criteria({ 'dynamodb.NewImage.total.N': [{ numeric: ['>', 5] }] })
  const input = { EventSourceArn, FunctionName: 'never', StartingPosition: 'LATEST', FilterCriteria } as const
  await t.throwsAsync(mappings.lambda.send(new CreateEventSourceMappingCommand(input)), {
    name: 'InvalidParameterValueException',
    message: /^Invalid filter pattern definition\. The condition on "dynamodb.NewImage.total.N" can never match/,
  })
})

/** Returns one pattern for each plain value, which asks for exactly that value. */
function patternsFor(value: unknown, path: string[] = []): object[] {
  if (Array.isArray(value)) return value.flatMap(element => patternsFor(element, path))
  if (typeof value !== 'object') return [{ [path.join('.')]: [value] }]
  return Object.entries(value!).flatMap(([name, member]) => patternsFor(member, [...path, name]))
}

test('a filter may ask for every value of a record', async t => {
  const { TableName, EventSourceArn } = await table()
  await mappings.make(t, { EventSourceArn, FunctionName: 'all' })
  const sets = { ss: { SS: ['a'] }, ns: { NS: ['1.50', '1e30', '-1e-30'] }, bs: { BS: [Buffer.from('a')] } }
  const list = { L: [{ N: '010.0' }, { B: Buffer.from('a') }, { M: { yes: { BOOL: true }, none: { NULL: true } } }] }
  await db.putItem({ TableName, Item: { pk: { S: 'a' }, ...sets, list } })
  await db.deleteItem({ TableName, Key: { pk: { S: 'a' } } })
  await until(() => recordsTo('all').length === 2)
  const patterns = patternsFor(recordsTo('all'))
  t.true(patterns.length > 40)
  t.deepEqual(
    patterns.flatMap(pattern => refusalOf(parsePattern(JSON.stringify(pattern))) ?? []),
    [],
  )
})

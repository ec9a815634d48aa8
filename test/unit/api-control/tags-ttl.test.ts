import test from 'ava'
import { createTable } from '../../../server/services/dynamodb/tables/CreateTable.ts'
import { describeTimeToLive } from '../../../server/services/dynamodb/tables/DescribeTimeToLive.ts'
import { listTagsOfResource } from '../../../server/services/dynamodb/tables/ListTagsOfResource.ts'
import { tagResource } from '../../../server/services/dynamodb/tables/TagResource.ts'
import { untagResource } from '../../../server/services/dynamodb/tables/UntagResource.ts'
import { updateTimeToLive } from '../../../server/services/dynamodb/tables/UpdateTimeToLive.ts'
import { ARN, type Catalog, IN_USE, INVALID, openCatalog, refused, simple } from './catalog.ts'

async function withTable(request: object = {}): Promise<Catalog> {
  const w = openCatalog()
  await w.run(createTable, simple(request))
  await w.settle()
  return w
}

const A = { Key: 'a', Value: '1' }
const tag = (w: Catalog, Tags: object[], ResourceArn = `${ARN}Tab`) => w.run(tagResource, { ResourceArn, Tags })
const untag = (w: Catalog, ...TagKeys: string[]) => w.run(untagResource, { ResourceArn: `${ARN}Tab`, TagKeys })
const list = (w: Catalog, NextToken?: string) => w.run(listTagsOfResource, { ResourceArn: `${ARN}Tab`, NextToken })
const numbered = (count: number) => Array.from({ length: count }, (_, i) => ({ Key: `k${i}`, Value: `${i}` }))

const refusals: [tags: object[], message: string][] = [
  [[], 'Atleast one Tag needs to be provided as Input.'],
  [[{ Key: 'a#', Value: '' }], 'The Tag Key provided is invalid, Key: a#'],
  [[{ Key: 'a', Value: 'tab\t' }], 'The Tag Value provided is invalid, Value: tab\t'],
  [[{ Key: 'aws:a', Value: '' }], 'Tag Key cannot be prefixed with aws:, Key: aws:a'],
  [[A, { Key: 'b', Value: '' }, A], 'Duplicate Tag Keys provided as input: Duplicate Tag Key found a'],
  [numbered(51), 'Number of Tags exceed the current limit for the provided ResourceArn'],
  [[{ Key: '', Value: '' }], 'The Tag Key provided is invalid, Key: '],
  [[{ Key: 'k'.repeat(129), Value: '' }], `The Tag Key provided is invalid, Key: ${'k'.repeat(129)}`],
  [[{ Key: 'k', Value: 'v'.repeat(257) }], `The Tag Value provided is invalid, Value: ${'v'.repeat(257)}`],
]

for (const [tags, message] of refusals) {
  test(`TagResource refuses: ${message}`, async t => {
    await refused(t, tag(await withTable(), tags), 'ValidationException', message)
  })
}

test('the keys of UntagResource follow the rules of TagResource', async t => {
  const w = await withTable()
  const refuses = (TagKeys: string[], message: string) =>
    refused(t, w.run(untagResource, { ResourceArn: `${ARN}Tab`, TagKeys }), 'ValidationException', message)
  await refuses(['team', 'cost', 'team'], 'Duplicate Tag Keys provided as input: Duplicate Tag Key found team')
  await refuses(['aws:team'], 'Tag Key cannot be prefixed with aws:, Key: aws:team')
  await refuses([''], 'The Tag Key provided is invalid, Key: ')
})

const arns: [arn: string, code: string, message: string][] = [
  ['Tab', 'ValidationException', `${INVALID}ARNs must start with 'arn:': Tab`],
  ['arn:aws:s3:::b', 'ValidationException', 'Provided Arn is not a DynamoDB resource arn: arn:aws:s3:::b'],
  [
    `${ARN}Tab/index/Ind`,
    'ValidationException',
    `Invalid resource arn provided, only table or stream is accepted. Provided resource arn: ${ARN}Tab/index/Ind`,
  ],
  [`${ARN}a`, 'ValidationException', `Invalid TableArn: Invalid ResourceArn provided as input ${ARN}a`],
  ['arn:aws:dynamodb:eu-west-1:000000000000:table/Tab', 'AccessDeniedException', 'Access is denied'],
  ['arn:aws:dynamodb:eu-west-2:000000000000:queue/T', 'AccessDeniedException', 'Access is denied'],
  [`${ARN}Not`, 'ResourceNotFoundException', `Requested resource not found: ResourceArn: ${ARN}Not not found`],
]

for (const [arn, code, message] of arns) {
  test(`tags of ${arn}`, async t => {
    const w = await withTable()
    await refused(t, tag(w, [A], arn), code, message)
    await refused(t, w.run(untagResource, { ResourceArn: arn, TagKeys: ['a'] }), code, message)
    await refused(t, w.run(listTagsOfResource, { ResourceArn: arn }), code, message)
  })
}

test('tags are added, overwritten and removed; the answers are empty', async t => {
  const w = await withTable({ Tags: [A] })
  t.is(
    await tag(w, [
      { Key: '__proto__', Value: 'p' },
      { ...A, Value: '2' },
    ]),
    undefined,
  )
  t.deepEqual((await list(w)).Tags, [
    { Key: '__proto__', Value: 'p' },
    { Key: 'a', Value: '2' },
  ])
  t.is(await untag(w, 'a', 'absent'), undefined)
  t.deepEqual((await list(w)).Tags, [{ Key: '__proto__', Value: 'p' }])
  await refused(t, untag(w), 'ValidationException', 'Atleast one Tag Key needs to be provided as Input.')
})

test('a table has at most 50 tags', async t => {
  const w = await withTable({ Tags: numbered(50) })
  const message = 'Number of Tags exceed the current limit for the provided ResourceArn'
  await refused(t, tag(w, [A]), 'ValidationException', message)
  await tag(w, [{ Key: 'k7', Value: 'again' }])
  await untag(w, 'k0')
  await tag(w, [A])
  t.is(w.record('Tab').tags.length, 50)
})

test('all tags are listed at once', async t => {
  const w = await withTable({ Tags: numbered(50) })
  const { Tags, NextToken } = await list(w)
  t.deepEqual([Tags.length, NextToken], [50, undefined])
  await refused(t, w.run(listTagsOfResource, {}), 'ValidationException', 'Invalid TableArn')
  await t.throwsAsync(list(w, 'no token!'), { message: 'Invalid NextToken provided' })
})

test('tag operations on a table that is being created or deleted', async t => {
  const w = await withTable()
  await w.put('Tab', { status: 'CREATING' })
  await refused(t, tag(w, [A]), 'ResourceInUseException', `${IN_USE}Table is being created: Tab`)
  await w.put('Tab', { status: 'UPDATING' })
  await t.notThrowsAsync(tag(w, [A]))
  t.is(w.record('Tab').status, 'UPDATING')
})

const TAB = { TableName: 'Tab' }
const setTtl = (w: Catalog, Enabled: boolean, AttributeName: string) =>
  w.run(updateTimeToLive, { ...TAB, TimeToLiveSpecification: { Enabled, AttributeName } })

test('TTL: on, off, on another attribute', async t => {
  const w = await withTable()
  const described = async () => (await w.run(describeTimeToLive, TAB)).TimeToLiveDescription
  t.deepEqual(await described(), { TimeToLiveStatus: 'DISABLED' })
  await refused(t, setTtl(w, false, 'exp'), 'ValidationException', 'TimeToLive is already disabled')
  t.deepEqual(await setTtl(w, true, 'exp'), { TimeToLiveSpecification: { Enabled: true, AttributeName: 'exp' } })
  t.deepEqual(await described(), { TimeToLiveStatus: 'ENABLED', AttributeName: 'exp' })
  await refused(t, setTtl(w, true, 'exp'), 'ValidationException', 'TimeToLive is already enabled')
  const other = 'TimeToLive is active on a different AttributeName: current AttributeName is exp'
  await refused(t, setTtl(w, true, 'other'), 'ValidationException', other)
  await refused(t, setTtl(w, false, 'other'), 'ValidationException', other)
  await setTtl(w, false, 'exp')
  t.deepEqual(await described(), { TimeToLiveStatus: 'DISABLED' })
  await setTtl(w, true, 'other')
  t.deepEqual(await described(), { TimeToLiveStatus: 'ENABLED', AttributeName: 'other' })
})

test('TTL is refused for a missing table, a table being created and an empty attribute name', async t => {
  const missing = 'Requested resource not found: Table: Tab not found'
  await refused(t, setTtl(openCatalog(), true, 'exp'), 'ResourceNotFoundException', missing)
  await refused(t, openCatalog().run(describeTimeToLive, TAB), 'ResourceNotFoundException', missing)
  const w = await withTable()
  await w.put('Tab', { status: 'CREATING' })
  await refused(t, setTtl(w, true, 'exp'), 'ResourceInUseException', `${IN_USE}Table Tab is being created`)
  const creating = 'Cannot describe time to live while table is in CREATING state: Current table state is CREATING'
  await refused(t, w.run(describeTimeToLive, TAB), 'ValidationException', creating)
  const empty =
    "1 validation error detected: Value '' at 'timeToLiveSpecification.attributeName' failed to satisfy constraint: Member must have length greater than or equal to 1"
  await refused(t, setTtl(w, true, ''), 'ValidationException', empty)
})

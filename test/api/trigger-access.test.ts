/** The tags of event source mappings, and what keys and accounts may do with mappings. */
import { DynamoDB } from '@aws-sdk/client-dynamodb'
import { Lambda } from '@aws-sdk/client-lambda'
import test from 'ava'
import { until } from '../../scripts/harness/wait.ts'
import { clientConfig } from '../helpers/clients.ts'
import { startTestNode } from '../helpers/node.ts'
import { Receiver } from '../helpers/receiver.ts'
import { makeTempFolder } from '../helpers/temp.ts'
import { BANK, keyOf, policyOf, SHOP, tableOf, writeCredentials } from './access.ts'
import { active } from './api.ts'
import { withStream } from './streams.ts'

const MAPPINGS = `arn:aws:lambda:us-east-1:${SHOP}:event-source-mapping:*`
const creating = { Action: ['dynamodb:*', 'lambda:CreateEventSourceMapping'] }
const folder = await makeTempFolder()
const functions = await Receiver.start()
const credentials = await writeCredentials(folder.path, {
  shop: {},
  bank: { account: BANK },
  creator: { policy: policyOf(creating) },
  blue: {
    policy: policyOf(
      creating,
      { Action: 'lambda:*', Resource: MAPPINGS, Condition: { StringEquals: { 'aws:ResourceTag/team': 'blue' } } },
      {
        Action: 'lambda:TagResource',
        Resource: MAPPINGS,
        Condition: { StringEquals: { 'aws:RequestTag/team': 'blue' } },
      },
      { Effect: 'Deny', Condition: { 'ForAnyValue:StringEquals': { 'aws:TagKeys': 'cost' } } },
    ),
  },
})
const node = await startTestNode({
  credentials,
  functionEndpoint: functions.url,
  triggerHosts: ['localhost'],
})

const configOf = (key: string) => clientConfig(node.endpoint, { credentials: keyOf(key) })
const lambdaOf = (key: string) => new Lambda(configOf(key))
const shop = lambdaOf('shop')
const db = new DynamoDB(configOf('shop'))
await db.createTable(tableOf('orders', withStream()))
await active(db, 'orders')
const EventSourceArn = (await db.describeTable({ TableName: 'orders' })).Table!.LatestStreamArn
const source = { EventSourceArn, StartingPosition: 'LATEST' } as const

test.after.always(async () => {
  await node.close()
  await Promise.all([functions.close(), folder.remove()])
})

let count = 0

async function create(Tags?: Record<string, string>, lambda = shop) {
  const made = await lambda.createEventSourceMapping({ ...source, FunctionName: `f${count++}-${SHOP}`, Tags })
  return { UUID: made.UUID!, Resource: made.EventSourceMappingArn! }
}

async function tagsOf(Resource: string) {
  return (await shop.listTags({ Resource })).Tags
}

const denied = { name: 'AccessDeniedException' }
const invalid = { name: 'InvalidParameterValueException' }
const notFound = { name: 'ResourceNotFoundException' }

test('tags are set on creation, changed and removed, and go with the mapping', async t => {
  t.deepEqual(await tagsOf((await create()).Resource), {})
  const { UUID, Resource } = await create({ team: 'a', 'a b/c+d': '', constructor: 'x' })
  const { $metadata } = await shop.tagResource({ Resource, Tags: { team: 'b', città: 'Zürich' } })
  t.is($metadata.httpStatusCode, 204)
  t.deepEqual(await tagsOf(Resource), { team: 'b', 'a b/c+d': '', constructor: 'x', città: 'Zürich' })
  await shop.untagResource({ Resource, TagKeys: ['a b/c+d', 'città', 'absent', 'constructor'] })

  await until(async () => (await shop.getEventSourceMapping({ UUID })).State === 'Enabled')
  await shop.updateEventSourceMapping({ UUID, BatchSize: 5 })
  t.deepEqual(await tagsOf(Resource), { team: 'b' })
  await shop.deleteEventSourceMapping({ UUID })
  await until(() => tagsOf(Resource).then(tags => !tags, Boolean))
  await t.throwsAsync(tagsOf(Resource), notFound)
  await t.throwsAsync(shop.tagResource({ Resource, Tags: { a: 'b' } }), notFound)
  await t.throwsAsync(shop.untagResource({ Resource, TagKeys: ['a'] }), notFound)
})

test('concurrent changes keep all tags, up to the limit of 50', async t => {
  const many = (length: number) => Object.fromEntries(Array.from({ length }, (_, i) => [`k${i}`, 'v']))
  await t.throwsAsync(create(many(51)), invalid)
  const { Resource } = await create(many(45))
  await Promise.all([...'abcde'].map(key => shop.tagResource({ Resource, Tags: { [key]: 'v' } })))
  await t.throwsAsync(shop.tagResource({ Resource, Tags: { more: 'v' } }), invalid)
  t.is(Object.keys((await tagsOf(Resource))!).length, 50)
})

test('invalid tags and other resources are refused', async t => {
  const { Resource } = await create()
  const tag = (key: string, value: string) => shop.tagResource({ Resource, Tags: { [key]: value } })
  await t.throwsAsync(tag('aws:own', 'v'), invalid)
  await t.throwsAsync(tag('k', '<v>'), invalid)
  await t.throwsAsync(tag('k'.repeat(129), 'v'), { name: 'ValidationException' })
  await t.throwsAsync(tag('k', 'v'.repeat(257)), { name: 'ValidationException' })
  await t.throwsAsync(tagsOf(`arn:aws:lambda:us-east-1:${SHOP}:function:f`), invalid)
  await t.throwsAsync(tagsOf(Resource.replace('us-east-1', 'eu-west-1')), notFound)
  t.deepEqual(await tagsOf(Resource), {})
})

test('another account can neither read nor change the tags', async t => {
  const made = await create({ team: 'a' })
  const bank = lambdaOf('bank')
  for (const [Resource, error] of [
    [made.Resource, denied],
    [made.Resource.replace(SHOP, BANK), notFound],
  ] as const) {
    await t.throwsAsync(bank.listTags({ Resource }), error)
    await t.throwsAsync(bank.tagResource({ Resource, Tags: { team: 'b' } }), error)
    await t.throwsAsync(bank.untagResource({ Resource, TagKeys: ['team'] }), error)
  }
  t.deepEqual(await tagsOf(made.Resource), { team: 'a' })
})

test('each tag operation needs its action, also as a part of creation', async t => {
  const creator = lambdaOf('creator')
  const { Resource } = await create({}, creator)
  await t.throwsAsync(create({ team: 'a' }, creator), { message: /lambda:TagResource/ })
  await t.throwsAsync(creator.listTags({ Resource }), { message: /lambda:ListTags/ })
  await t.throwsAsync(creator.tagResource({ Resource, Tags: { a: 'b' } }), { message: /lambda:TagResource/ })
  await t.throwsAsync(creator.untagResource({ Resource, TagKeys: ['a'] }), { message: /lambda:UntagResource/ })
})

test('policies see the tags of the mapping and of the request', async t => {
  const blue = lambdaOf('blue')
  await t.throwsAsync(create({ team: 'red' }, blue), denied)
  const [own, other] = [await create({ team: 'blue' }, blue), await create({ team: 'red' })]
  t.is((await blue.getEventSourceMapping({ UUID: own.UUID })).UUID, own.UUID)
  t.deepEqual((await blue.listTags({ Resource: own.Resource })).Tags, { team: 'blue' })
  await t.throwsAsync(blue.untagResource({ Resource: own.Resource, TagKeys: ['x', 'cost'] }), denied)
  await t.throwsAsync(blue.deleteEventSourceMapping({ UUID: other.UUID }), denied)
  await t.throwsAsync(blue.listTags({ Resource: other.Resource }), denied)
})

test('a webhook that is the function endpoint under another name is refused', async t => {
  const url = `http://localhost:${functions.port}/2015-03-31/functions/f-${BANK}/invocations`
  const refused = { ...invalid, message: /must be called by name/ }
  await t.throwsAsync(shop.createEventSourceMapping({ ...source, FunctionName: url }), refused)
  const { UUID } = await create()
  const DestinationConfig = { OnFailure: { Destination: url } }
  await t.throwsAsync(shop.updateEventSourceMapping({ UUID, DestinationConfig }), refused)
})

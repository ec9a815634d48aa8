/** Templates become Table resources and tables. operator/scenarios/resources.ts gives the resources to Kubernetes. */
import { readFileSync } from 'node:fs'
import { fileURLToPath } from 'node:url'
import test from 'ava'
import { parseAllDocuments } from 'yaml'
import { launchTavola } from '../../scripts/harness/process.ts'
import { InvalidFile } from '../../server/base/files/text-file.ts'
import { connect } from '../../server/tools/transfer/endpoint.ts'
import { describeTable, readDefinition } from '../../server/tools/transfer/tables.ts'
import { formatResources } from '../../server/tools/transfer/templates/table-resource.ts'
import { readTemplate } from '../../server/tools/transfer/templates/template.ts'
import { startTestNode } from '../helpers/node.ts'

const pathOf = (name: string) => fileURLToPath(new URL(`templates/${name}`, import.meta.url))
const sample = (name: string) => readFileSync(pathOf(name), 'utf8')

/** The output is read as YAML 1.1, as kubectl reads it. */
function convert(text: string, values: Record<string, string> = {}, region?: string) {
  const { tables, skipped, notes } = readTemplate(text, { region, withRegions: true, values: Object.entries(values) })
  const resources = parseAllDocuments(formatResources(tables), { version: '1.1' }).map(document => document.toJS())
  return { resources, specs: resources.map(({ spec }) => spec), skipped, notes }
}

const KEYS = `
      AttributeDefinitions: [{ AttributeName: id, AttributeType: S }]
      KeySchema: [{ AttributeName: id, KeyType: HASH }]`

const tableWith = (property: string, before = '') => `${before}
Resources:
  Things:
    Type: AWS::DynamoDB::Table
    Properties:${KEYS}
      BillingMode: PAY_PER_REQUEST
      ${property}
`

test('a template with short tags, aliases and auto scaling becomes Table resources', t => {
  const { resources, skipped } = convert(sample('shop.yaml'))
  const hash = (attributeName: string) => ({ attributeName, keyType: 'HASH' })
  const range = (attributeName: string) => ({ attributeName, keyType: 'RANGE' })
  t.deepEqual(resources[0], {
    apiVersion: 'tavola.dev/v1beta1',
    kind: 'Table',
    metadata: { name: 'orders-dev' },
    spec: {
      tableName: 'Orders_dev',
      attributeDefinitions: [
        { attributeName: 'customer', attributeType: 'S' },
        { attributeName: 'number', attributeType: 'N' },
        { attributeName: 'day', attributeType: 'S' },
      ],
      keySchema: [hash('customer'), range('number')],
      localSecondaryIndexes: [
        {
          indexName: 'by-customer-and-day',
          keySchema: [hash('customer'), range('day')],
          projection: { projectionType: 'KEYS_ONLY' },
        },
      ],
      globalSecondaryIndexes: [
        {
          indexName: 'by-day',
          keySchema: [hash('day')],
          projection: { projectionType: 'INCLUDE', nonKeyAttributes: ['total', 'state'] },
          provisionedThroughput: { readCapacityUnits: 2, writeCapacityUnits: 7 },
        },
      ],
      billingMode: 'PROVISIONED',
      provisionedThroughput: { readCapacityUnits: 2, writeCapacityUnits: 5 },
      streamSpecification: { streamEnabled: true, streamViewType: 'NEW_IMAGE' },
      sseSpecification: { enabled: true, sseType: 'KMS' },
      tags: [{ key: 'cost-centre', value: '007' }],
      timeToLive: { attributeName: 'expires', enabled: true },
      contributorInsights: 'ENABLE',
      autoScaling: [
        {
          dimension: 'Write',
          indexName: 'by-day',
          minCapacity: 7,
          maxCapacity: 70,
          targetTracking: { targetValue: 62.5 },
          scheduledActions: [
            { name: 'mornings', schedule: 'cron(0 8 * * ? *)', startTime: '2090-01-01T00:00:00.000Z', minCapacity: 30 },
          ],
        },
      ],
      deletionPolicy: 'Delete',
    },
  })
  t.like(resources[1].spec, { tableName: 'Sessions', keySchema: [hash('id')], deletionPolicy: 'Retain' })
  t.is(resources.length, 2)
  t.deepEqual(skipped, [
    'Orders.Properties.KinesisStreamSpecification: this property is not supported.',
    'Orders.Properties.SSESpecification.KMSMasterKeyId: the value of Key.Arn is not known. Give it with --set Key.Arn=VALUE.',
    'Key: AWS::KMS::Key is not a table.',
    'Audit: its condition IsProd is false.',
  ])
})

test('--set gives parameters, attributes, the name of the stack and the names of tables', t => {
  const values = { Stage: 'prod', 'Key.Arn': 'alias/shop', 'AWS::StackName': 'Shop', Sessions: 'logins' }
  t.like(convert(sample('shop.yaml'), values).specs, [
    {
      tableName: 'Orders_prod',
      provisionedThroughput: { readCapacityUnits: 200 },
      continuousBackups: { pointInTimeRecoveryEnabled: true },
      sseSpecification: { kmsMasterKeyID: 'alias/shop' },
      deletionPolicy: 'Retain',
    },
    { tableName: 'logins' },
    { tableName: 'Shop-Audit', attributeDefinitions: [{ attributeType: 'N' }], tags: [{ key: 'team', value: 'shop' }] },
  ])
  t.throws(() => convert(sample('shop.yaml'), { Stage: 'production' }), { message: /must be one of dev, prod/ })
  t.throws(() => convert(sample('shop.yaml'), { stage: 'prod' }), { message: /no table uses stage/ })
})

test('a global table becomes the table of the chosen region, with the others as its replicas', t => {
  const { specs, skipped } = convert(sample('global.template.json'))
  t.like(specs[0], {
    provisionedThroughput: { readCapacityUnits: 3, writeCapacityUnits: 4 },
    deletionProtectionEnabled: true,
    continuousBackups: { recoveryPeriodInDays: 7 },
    autoScaling: [{ dimension: 'Write', minCapacity: 1, maxCapacity: 10, targetTracking: { targetValue: 70 } }],
  })
  t.deepEqual(specs[0].tableReplicas, [
    { regionName: 'eu-west-1', provisionedThroughputOverride: { readCapacityUnits: 9 } },
  ])
  t.deepEqual(skipped, [])
  t.deepEqual(readTemplate(sample('global.template.json'), { region: 'us-east-1', values: [] }).skipped, [
    'Carts.Properties.Replicas[0]: the region eu-west-1 is left out. Add it with UpdateTable.',
  ])
  const fixed = sample('global.template.json').replace('{ "Ref": "AWS::Region" }', '"us-east-1"')
  const west = convert(fixed, {}, 'eu-west-1')
  t.is(west.specs[0].provisionedThroughput.readCapacityUnits, 9)
  t.regex(west.skipped.join(), /Replicas\[1\]\.DeletionProtectionEnabled: this must be set in that region/)
  t.throws(() => convert(sample('global.template.json'), {}, 'eu-west-1'), { message: /a region is listed twice/ })
  const elsewhere = sample('global.template.json').replace('{ "Ref": "AWS::Region" }', '"eu-north-1"')
  t.throws(() => convert(elsewhere), { message: /Choose one with --region: eu-west-1, eu-north-1/ })
})

test('the variables of a serverless.yml are replaced', t => {
  const text = sample('serverless.yml')
  t.like(convert(text).specs[0], { tableName: 'notes-scratch', tags: [{ value: 'nobody in us-east-1' }] })
  t.like(convert(text, { 'opt:stage': 'prod', 'env:SUFFIX': 'live' }).specs[0], {
    tableName: 'notes-live',
    tags: [{ value: 'platform in us-east-1' }],
  })
  t.throws(() => convert(text, { 'opt:stage': 'prod' }), { message: /--set env:SUFFIX=VALUE/ })
  t.is(convert(text.replace(/ +TableName.*\n/, '')).specs[0].tableName, 'notes-dev-Notes')
})

const serverless = (provider: string, property: string) =>
  `service: shop\nprovider: { ${provider} }\nresources:${tableWith(property).replaceAll('\n', '\n  ')}`

test("the provider's region applies unless one is given", t => {
  for (const name of [`t-\${aws:region}`, `!Sub t-\${AWS::Region}`, `t-\${opt:region, self:provider.region}`]) {
    const text = serverless('region: eu-west-1', `TableName: ${name}`)
    t.like(convert(text), { specs: [{ tableName: 't-eu-west-1' }], notes: { length: 0 } })
    t.is(convert(text, {}, 'us-east-1').specs[0].tableName, 't-us-east-1')
    t.regex(convert(serverless('', `TableName: ${name}`)).notes.join(), /region is "us-east-1".*--region/)
  }
  const withPolicy = serverless('region: eu-west-1', 'ResourcePolicy: { PolicyDocument: {} }')
  t.throws(() => convert(withPolicy), { message: /Confirm the server's region with --region/ })
})

test('the stage is assumed to be dev', t => {
  for (const variable of ['opt:stage, self:provider.stage', 'self:provider.stage', 'sls:stage']) {
    const text = serverless('', `TableName: t-\${${variable}}`)
    t.like(convert(text), {
      specs: [{ tableName: 't-dev' }],
      notes: ['Assumed that the stage is "dev". Change it with --set opt:stage=STAGE.'],
    })
    t.like(convert(text, { 'opt:stage': 'prod' }), { specs: [{ tableName: 't-prod' }], notes: { length: 0 } })
  }
  t.is(convert(serverless('', `TableName: t-\${self:provider.stage, 'own'}`)).specs[0].tableName, 't-own')
})

test('the name of the stack is assumed in names, but not in policies, keys or conditions', t => {
  const { specs, notes } = convert(tableWith(`TableName: !Sub \${AWS::StackName}-orders`))
  t.is(specs[0].tableName, 'stack-orders')
  t.regex(notes.join(), /^Assumed .*--set AWS::StackName=NAME/)
  const message = /AWS::StackName is not known/
  t.throws(() => convert(tableWith('ResourcePolicy: { PolicyDocument: { Id: !Ref AWS::StackName } }')), { message })
  t.throws(
    () => convert(tableWith('TableName: !If [A, one, two]', 'Conditions: { A: !Equals [!Ref AWS::StackName, a] }')),
    { message },
  )
  t.regex(
    convert(tableWith('SSESpecification: { SSEEnabled: true, KMSMasterKeyId: !Ref AWS::StackName }')).skipped.join(),
    message,
  )
})

test('a repeated field is a warning if no table can depend on it', t => {
  const withResource = (resource: string) => convert(`${tableWith('')}  ${resource}`)
  t.deepEqual(withResource('Api: { Type: Other, Properties: { Name: a, Name: b } }').notes, [
    'Line 10 repeats the field Name, which no table uses.',
  ])
  for (const resource of [
    'Things: { Type: Other }',
    'Api: { Type: AWS::DynamoDB::Table, Type: Other }',
    'Api: { Type: Other, Properties: &shared { Name: a, Name: b } }',
    '\nParameters: { P: { Default: a, Default: b } }',
  ])
    t.throws(() => withResource(resource), { message: /DUPLICATE_KEY/ })
})

test('a vector index is converted, and checked like the rest of the table', t => {
  const withIndex = (dimensions: number) =>
    tableWith(`VectorIndexes:
        - IndexName: similar
          VectorAttribute: { AttributeName: embedding }
          Dimensions: ${dimensions}
          DistanceFunction: COSINE
          SearchSchema: [{ AttributeName: id, SearchSchemaElementType: INLINE_FILTER }]
          Projection: { ProjectionType: KEYS_ONLY }`)
  const { specs, skipped } = convert(withIndex(384))
  t.deepEqual(skipped, [])
  t.deepEqual(specs[0].vectorIndexes, [
    {
      indexName: 'similar',
      vectorAttribute: { attributeName: 'embedding' },
      dimensions: 384,
      distanceFunction: 'COSINE',
      searchSchema: [{ attributeName: 'id', searchSchemaElementType: 'INLINE_FILTER' }],
      projection: { projectionType: 'KEYS_ONLY' },
    },
  ])
  t.throws(() => convert(withIndex(5000)), { message: /between 1 and 4096/ })
})

test('a policy is never dropped for lack of a value', t => {
  const statement = `{ Effect: Deny, Principal: '*', Action: 'dynamodb:DeleteItem', Resource: !GetAtt Things.Arn }`
  const text = tableWith(`ResourcePolicy: { PolicyDocument: { Version: 2012-10-17, Statement: [${statement}] } }`)
  t.throws(() => convert(text), { message: /--set AWS::AccountId=VALUE/ })
  t.like(JSON.parse(convert(text, { 'AWS::AccountId': '111122223333' }).specs[0].resourcePolicy), {
    Version: '2012-10-17',
    Statement: [{ Resource: 'arn:aws:dynamodb:us-east-1:111122223333:table/Things' }],
  })
})

test('a maximum of -1 is left out, because CreateTable refuses it', t => {
  const { specs } = convert(tableWith('OnDemandThroughput: { MaxReadRequestUnits: -1, MaxWriteRequestUnits: 5 }'))
  t.deepEqual(specs[0].onDemandThroughput, { maxWriteRequestUnits: 5 })
})

test('texts stay texts in the output', t => {
  const texts = [
    'no',
    'N',
    'null',
    '~',
    '1e3',
    '0o17',
    '1_000',
    '12:30',
    '2030-01-01',
    '<<',
    '=',
    ' a',
    '*a',
    '!a',
    '#a',
  ]
  for (const name of [...texts, 'a: b', 'a\n---\nkind: Secret', '__proto__', 'ü\u2028\u0085\ufeff']) {
    const text = JSON.stringify({
      Resources: {
        Things: { Type: 'AWS::Serverless::SimpleTable', Properties: { PrimaryKey: { Name: name, Type: 'String' } } },
      },
    })
    t.deepEqual(
      convert(text).specs.map(spec => spec.keySchema[0].attributeName),
      [name],
    )
  }
})

test('tables whose names differ only in case get different resources', t => {
  const text = 'Resources: { Cart: &a { Type: AWS::Serverless::SimpleTable }, CART: *a, ___: *a }'
  t.deepEqual(
    convert(text).resources.map(({ metadata }) => metadata.name),
    ['cart', 'cart-2', 'table'],
  )
})

const lines = (count: number, line: (i: number) => string) =>
  Array.from({ length: count }, (_, i) => line(i)).join('\n')
const doubling = (first: string, twice: (alias: string) => string) =>
  `a0: &a0 ${first}\n${lines(45, i => `a${i + 1}: &a${i + 1} ${twice(`*a${i}`)}`)}`

const REFUSED: [what: string, template: string, message: RegExp][] = [
  ['another kind of file', '{"version":"1"}', /has no Resources/],
  ['a duplicate key', tableWith('BillingMode: PROVISIONED'), /line 9 .*DUPLICATE_KEY/],
  ['an import', tableWith('TableName: !ImportValue shared-name'), /TableName: .*--set shared-name=VALUE/],
  ['a dynamic reference', tableWith(`TableName: '{{resolve:ssm:/name}}'`), /--set resolve:ssm:\/name=VALUE/],
  [
    'a parameter whose default is a path in SSM',
    tableWith('TableName: !Ref P', `Parameters: { P: { Type: 'AWS::SSM::Parameter::Value<String>', Default: path } }`),
    /--set P=VALUE/,
  ],
  ['an unknown function', tableWith('TableName: !Base64 abc'), /Fn::Base64 is not supported/],
  ['a grouped number', tableWith('OnDemandThroughput: { MaxReadRequestUnits: 1.000 }'), /without separators/],
  ['a number that may be octal', tableWith('OnDemandThroughput: { MaxReadRequestUnits: 010 }'), /leading zeros/],
  ['a table that DynamoDB refuses', tableWith('TableName: a b c'), /Things: DynamoDB refuses .*pattern/],
  ['a name that refers to itself', tableWith('TableName: !Ref Things'), /refers to itself/],
  ['circular conditions', tableWith('TableName: !If [A, a, b]', 'Conditions: { A: !Not [!Condition A] }'), /itself/],
  ['circular variables', tableWith(`TableName: \${self:a}`, `a: \${self:b}\nb: x\${self:a}`), /refers to itself/],
  ['a circular alias', tableWith('Tags: &tags [*tags]'), /line 9 has an alias/],
  ['deep nesting', tableWith(`Tags: ${'['.repeat(5000)}${']'.repeat(5000)}`), /nested too deeply/],
  [
    'a text that doubles',
    tableWith(
      'TableName: *a45',
      doubling('ab', a => `!Join ['', [${a}, ${a}]]`),
    ),
    /longer than/,
  ],
  [
    'a policy that doubles',
    tableWith(
      'ResourcePolicy: { PolicyDocument: *a45 }',
      doubling('[]', a => `[${a}, ${a}]`),
    ),
    /more than \d+ steps/,
  ],
  [
    'merges that multiply',
    `a: &a\n${lines(400, i => `  k${i}: 1`)}\nb:\n${lines(400, () => '  - <<: *a')}`,
    /merges more than/,
  ],
  [
    'too many tables',
    `Resources:\n  First: &a { Type: AWS::Serverless::SimpleTable }\n${lines(500, i => `  Copy${i}: *a`)}`,
    /more than 500 resources/,
  ],
  ['a huge file', `# ${'x'.repeat(2 ** 20)}`, /larger than 1 MB/],
]

for (const [what, template, message] of REFUSED)
  test(`refused: ${what}`, t => void t.throws(() => convert(template), { instanceOf: InvalidFile, message }))

test('the command creates the tables with their settings, and leaves existing ones alone', async t => {
  const node = await startTestNode({ inMemory: true })
  t.teardown(node.close)
  const run = async () => {
    const tavola = launchTavola([], { command: ['convert', pathOf('shop.yaml'), '--create', '--api', node.endpoint] })
    t.is((await tavola.exit).code, 0, tavola.stderr())
    t.regex(tavola.stderr(), /^Skipped Key: AWS::KMS::Key is not a table\.$/m)
    return tavola.stdout()
  }
  t.regex(await run(), /^Orders is the table Orders_dev, which was created\.\nSessions is/)
  const endpoint = connect({ url: node.endpoint })
  const settings = async () =>
    (await readDefinition(endpoint, await describeTable(endpoint, 'Orders_dev'))).definition.settings
  t.like(await settings(), {
    timeToLive: { AttributeName: 'expires' },
    tags: [{ Key: 'cost-centre', Value: '007' }],
    scaling: [
      {
        IndexName: 'by-day',
        MaxCapacity: 70,
        Policies: [{ PolicyName: 'writes' }],
        ScheduledActions: [{ StartTime: Date.UTC(2090, 0) / 1000 }],
      },
    ],
  })
  await endpoint.call('PutItem', { TableName: 'Sessions', Item: { id: { S: 'kept' } } })
  t.regex(await run(), /Sessions, which exists and was not changed/)
  t.like(await endpoint.call('Scan', { TableName: 'Sessions' }), { Count: 1 })
})

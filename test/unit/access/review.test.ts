// biome-ignore-all lint/suspicious/noTemplateCurlyInString: Policy variables look like template placeholders.

import { readFileSync } from 'node:fs'
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import test from 'ava'
import { ACTIONS } from '../../../server/data/policy/vocabulary.ts'
import { checkExactPolicies, warningsOf } from '../../../server/gateway/access/review.ts'
import { operations, streamsOperations } from '../../helpers/operations.ts'
import { tempFolder } from '../../helpers/temp.ts'
import { SHOP, startAccess } from './harness.ts'

const identity = { account: SHOP, name: 'app' }
const policyOf = (statement: object) => ({
  Version: '2012-10-17',
  Statement: { Effect: 'Deny', Action: '*', Resource: '*', ...statement },
})
const when = (operator: string, key: string, value: unknown) =>
  policyOf({ Condition: { [operator]: { [key]: value } } })
const warned = (policy: object | string) => warningsOf({ ...identity, policy }).join()

test('misspelled actions, condition keys and variables cause a warning', t => {
  const actions = [
    'dynamodb:DeleteTabel',
    'dynamodb:Remove*',
    'dynamodb:TransactWriteItems',
    'dynamdb:Scan',
    'ddb:GetItem',
  ]
  for (const action of [...actions, 'sts:AsumeRole', 'tavola:GetMetric']) {
    t.true(warned(policyOf({ Action: ['dynamodb:Scan', action] })).includes(`action "${action}"`), action)
    t.true(warned(policyOf({ Action: undefined, NotAction: action })).includes(action))
  }
  t.regex(warned(policyOf({ Action: `dynamodb:*${'a'.repeat(20_000)}*` })), /no request needs/)
  for (const key of ['dynamodb:LeadingKey', 'LeadingKeys', 'aws:SourceIpAddress', 'aws:SourceVpc', 'aws:PrincipalTag'])
    t.true(warned(JSON.stringify(when('ForAllValues:StringEquals', key, 'a'))).includes(`key "${key}"`), key)
  t.regex(warned(when('StringEquals', 'dynamodb:LeadingKeys', 'a')), /without ForAllValues/)
  t.regex(warned(when('ArnLike', 'aws:PrincipalArn', '*')), /no colon/)
  t.is(warned(when('ArnLike', 'aws:PrincipalArn', 'arn:*')), '')
  t.regex(warned(when('StringEquals', 'aws:username', 7)), /unquoted number/)
  t.regex(warned(when('StringEquals', 'aws:PrincipalTag/city', 'Zu\u0308rich')), /NFC/)
  t.regex(warned(policyOf({ Resource: 'arn:${aws:usrname}' })), /variable "aws:usrname"/)
  t.regex(warned({ ...policyOf({ Resource: 'arn:${aws:username}' }), Version: undefined }), /need "Version"/)
  const many = policyOf({ Action: Array.from({ length: 500 }, (_, i) => `dynamodb:X${i}`) })
  t.is(warningsOf({ ...identity, policy: many }).at(-1), 'Warnings that are not shown: 490.')
})

test('correct policies cause no warning', t => {
  const manual = readFileSync(new URL('../../../docs/use/access.md', import.meta.url), 'utf8')
  const policies = [
    /```json\n(.*?)```/s.exec(manual)![1]!,
    policyOf({ Action: ['DynamoDB:getitem', 'dynamodb:Describe*', '*:Get*', 'kms:Decrypt', 'dax:GetItem', 's3:*'] }),
    policyOf({ Resource: "arn:${aws:PrincipalTag/team, 'none'}${*}${$}" }),
    when('Null', 'DYNAMODB:leadingkeys', false),
    when('StringEquals', 'cluster.test:sub', 'a'),
  ]
  for (const policy of policies) t.is(warned(policy), '')
})

test('every operation with an action of its own name is in the vocabulary', t => {
  const names = [...operations, ...streamsOperations].map(({ name }) => name)
  const missing = names.filter(name => !ACTIONS.includes(`dynamodb:${name.toLowerCase()}`))
  t.deepEqual(missing.sort(), [
    'BatchExecuteStatement',
    'ExecuteStatement',
    'ExecuteTransaction',
    'ListBulkRevertItems',
    'StartBulkPutItems',
    'StartBulkRevertItems',
    'TransactGetItems',
    'TransactWriteItems',
    'UndeleteTable',
  ])
})

test('servers log the warnings of the file and of the metadata', async t => {
  const credentialsFile = join(await tempFolder(t), 'keys.yaml')
  await writeFile(credentialsFile, 'accessKeys: [{accessKeyId: a, secretAccessKey: hush, sourceNetworks: []}]')
  const { warnings, role } = await startAccess(t, { credentialsFile })
  t.regex(warnings.join(), /user\/a: sourceNetworks is empty, which admits every address/)
  const Principal = { Federated: `arn:aws:iam::${SHOP}:oidc-provider/cluster.test` }
  await role({ trustPolicy: policyOf({ Effect: 'Allow', Resource: undefined, Principal }) })
  t.regex(warnings.join(), /role\/worker: trustPolicy does not restrict/)
})

test('numbers that may have been rounded, and days that do not exist, are refused', t => {
  const check = (policy: object) => () => checkExactPolicies({ ...identity, policy })
  for (const number of [2 ** 53, 0.1 + 0.2, 1e21])
    t.throws(check(when('NumericEquals', 'aws:EpochTime', [1, number])), { message: /"aws:EpochTime".*in quotes/ })
  for (const number of [2 ** 53 - 1, 0.3, '1234567890123456789'])
    t.notThrows(check(when('NumericEquals', 'aws:EpochTime', number)))
  t.throws(check(when('DateLessThan', 'aws:CurrentTime', '2027-02-30T00:00:00Z')), { message: /does not exist/ })
  t.notThrows(check(when('DateLessThan', 'aws:CurrentTime', '2028-02-29')))
})

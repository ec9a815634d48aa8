/** The audit log and the exactness of policies, through the API. */

import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import test, { type ExecutionContext } from 'ava'
import { otherAccount } from '../../server/data/model/arn.ts'
import type { AuditEntry } from '../../server/gateway/access/audit/audit-log.ts'
import { startTestNode } from '../helpers/node.ts'
import { operations, streamsOperations } from '../helpers/operations.ts'
import { tempFolder } from '../helpers/temp.ts'
import { BANK, policyOf, SHOP, signedFetch, tableOf, writeCredentials } from './access.ts'

const arnOf = (account: string, rest = '') => `arn:aws:dynamodb:us-east-1:${account}:table/orders${rest}`

async function start(t: ExecutionContext) {
  const folder = await tempFolder(t)
  const auditLog = join(folder, 'audit.jsonl')
  const credentials = await writeCredentials(folder, { shop: {}, bank: { account: BANK } })
  const node = await startTestNode({ inMemory: true, credentials, auditLog })
  t.teardown(node.close)
  return {
    async call(user: string, operation: string, input: object): Promise<string> {
      const service = streamsOperations.some(({ name }) => name === operation) ? 'DynamoDBStreams' : 'DynamoDB'
      const headers = {
        'content-type': 'application/x-amz-json-1.0',
        'x-amz-target': `${service}_20120810.${operation}`,
      }
      return (await signedFetch(user, { method: 'POST', url: node.endpoint, headers, body: JSON.stringify(input) }))
        .text
    },
    /** Each process of a server writes its own batches, so the entries are in no particular order. */
    async entries(): Promise<AuditEntry[]> {
      await node.close()
      const lines = (await readFile(auditLog, 'utf8')).trim().split('\n')
      return lines.map(line => JSON.parse(line))
    },
  }
}

test("every refusal of another account's ARN is logged as a denial", async t => {
  const { call, entries } = await start(t)
  const id = '01700000000000-0123abcd'
  const table = arnOf(SHOP)
  const input = {
    ...{ TableName: table, TableArn: table, ResourceArn: table, SourceTableName: table, TargetTableName: 'copy' },
    ...{ BackupArn: `${table}/backup/${id}`, ExportArn: `${table}/export/${id}`, ImportArn: `${table}/import/${id}` },
    ...{ StreamArn: `${table}/stream/2027-01-01T00:00:00.000`, BackupName: 'copy', UseLatestRestorableTime: true },
  }
  const refused: string[] = []
  for (const { name } of [...operations, ...streamsOperations]) {
    const answer = await call('bank', name, input)
    if (answer.includes('AccessDeniedException') || answer.includes(otherAccount().message)) refused.push(name)
  }
  t.true(refused.includes('ListContributorInsights') && refused.length > 15, refused.join())
  const logged = (await entries()).filter(({ operation }) => refused.includes(operation))
  t.deepEqual(
    logged.map(({ operation, result, resourceAccount }) => [operation, result, resourceAccount]).sort(),
    refused.map(operation => [operation, 'denied', SHOP]).sort(),
  )
})

test('a policy that would lock its author out is logged as a denial', async t => {
  const { call, entries } = await start(t)
  await call('shop', 'CreateTable', tableOf('orders'))
  const Policy = JSON.stringify(policyOf({ Effect: 'Deny', Principal: '*', Resource: arnOf(SHOP) }))
  t.regex(await call('shop', 'PutResourcePolicy', { ResourceArn: arnOf(SHOP), Policy }), /will not allow you/)
  t.deepEqual((await entries()).map(({ result }) => result).sort(), ['allowed', 'denied'])
})

test('the unquoted numbers of a resource policy are exact, and its dates must exist', async t => {
  const { call } = await start(t)
  await call('shop', 'CreateTable', tableOf('orders'))
  const put = (Condition: object) => {
    const policy = policyOf({ Principal: { AWS: BANK }, Resource: arnOf(SHOP), Condition })
    const Policy = JSON.stringify(policy).replace('"NUMBER"', '1234567890123456789')
    return call('shop', 'PutResourcePolicy', { ResourceArn: arnOf(SHOP), Policy })
  }
  const get = (S: string) => call('bank', 'GetItem', { TableName: arnOf(SHOP), Key: { pk: { S } } })
  t.regex(await put({ DateLessThan: { 'aws:CurrentTime': '2027-02-30' } }), /ValidationException.*does not exist/)
  t.regex(await put({ 'ForAllValues:StringEquals': { 'dynamodb:LeadingKeys': ['NUMBER'] } }), /RevisionId/)
  t.is(await get('1234567890123456789'), '{}')
  t.regex(await get('1234567890123456800'), /AccessDenied/)
})

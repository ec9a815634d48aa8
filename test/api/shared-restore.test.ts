/** Restores into another account, on an encrypted server. */
import { randomBytes } from 'node:crypto'
import { mkdir, readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { DynamoDB } from '@aws-sdk/client-dynamodb'
import test, { type ExecutionContext } from 'ava'
import { DEFAULT_ACCOUNT } from '../../server/data/model/account.ts'
import { otherAccount } from '../../server/data/model/arn.ts'
import type { TableRecord } from '../../server/data/model/table.ts'
import { RocksEngine } from '../../server/engine/store/engines/rocksdb/rocksdb.ts'
import { type AuditEntry, recipientsOf } from '../../server/gateway/access/audit/audit-log.ts'
import { NAMESPACES, TABLE_OWNERS, TABLES } from '../../server/ports/metadata/keys.ts'
import { clientConfig } from '../helpers/clients.ts'
import { makeCluster } from '../helpers/in-process-cluster.ts'
import { tempFolder } from '../helpers/temp.ts'
import { BANK, keyOf, policyOf, SHOP, signedFetch, tableOf, writeCredentials } from './access.ts'
import { active, create, drop, refusal, tableRequest } from './api.ts'
import { backedUp, protect } from './backups.ts'

const TableName = 'orders'
const ARN = `arn:aws:dynamodb:us-east-1:${SHOP}:table/${TableName}`
const ACTION = 'tavola:RestoreToOtherAccount'
const CONSENT = { Principal: { AWS: BANK }, Action: ACTION, Resource: ARN }
const REFUSED = `${otherAccount().code}: ${otherAccount().message}`

async function start(t: ExecutionContext) {
  const folder = await tempFolder(t)
  const [auditLog, encryptionKeyFile] = [join(folder, 'audit.jsonl'), join(folder, 'key')]
  await writeFile(encryptionKeyFile, randomBytes(32).toString('base64'))
  const credentials = await writeCredentials(folder, {
    shop: {},
    bank: { account: BANK },
    teller: { account: BANK, policy: policyOf({ Action: 'dynamodb:*' }) },
    clerk: { account: BANK, policy: policyOf({ NotAction: 'dynamodb:Restore*', Action: undefined }) },
    legacy: { account: DEFAULT_ACCOUNT },
    admin: { account: DEFAULT_ACCOUNT, administrator: true },
  })
  const world = makeCluster()
  let closing: Promise<void> | undefined
  const close = () => (closing ??= world.close())
  t.teardown(close)
  await mkdir(join(folder, 'one'))
  await world.storage('one', { encryptionKeyFile }, { engine: new RocksEngine(), folder: join(folder, 'one') })
  const backupStore = `file://${folder}/store`
  const { endpoint } = await world.server({ replicas: 1, credentials, auditLog, encryptionKeyFile, backupStore })
  const as = (user: string) => new DynamoDB(clientConfig(endpoint, { credentials: keyOf(user) }))
  const shop = as('shop')
  const more = { SSESpecification: { Enabled: true }, Tags: [{ Key: 'a', Value: 'b' }] }
  await create(shop, tableRequest({ name: TableName, key: 'pk:S', global: { byN: { key: 'n:N' } }, more }))
  await protect(shop, TableName)
  const fromTime = (user: string, TargetTableName = 'copy') =>
    as(user).restoreTableToPointInTime({ SourceTableArn: ARN, TargetTableName, UseLatestRestorableTime: true })
  const fromBackup = (user: string, BackupArn: string) =>
    as(user).restoreTableFromBackup({ BackupArn, TargetTableName: 'backup-copy' })
  const setPolicy = (...statements: object[]) =>
    shop.putResourcePolicy({ ResourceArn: ARN, Policy: JSON.stringify(policyOf(...statements)) })
  const write = (key: string, value: object) =>
    world.metadata.commit({ guards: [], puts: [{ key, value: JSON.stringify(value) }] })
  const records = async () => (await world.metadata.list(TABLES)).map(({ value }) => JSON.parse(value) as TableRecord)
  return { world, close, endpoint, auditLog, as, shop, fromTime, fromBackup, setPolicy, write, records }
}

test.serial('a copy has the items, and neither the secret nor the protection of its source', async t => {
  const { close, auditLog, as, shop, fromTime, fromBackup, setPolicy, records } = await start(t)
  // These items are too large for a restore through the leaders.
  const items = Array.from({ length: 24 }, (_, i) => ({
    pk: { S: `key-${i}` },
    n: { N: String(i) },
    text: { S: randomBytes(60_000).toString('base64') },
  }))
  for (const Item of items) await shop.putItem({ TableName, Item })
  await shop.updateTable({ TableName, DeletionProtectionEnabled: true })
  await setPolicy(CONSENT)
  await fromBackup('bank', await backedUp(shop, TableName))
  await fromTime('bank')
  const bank = as('bank')
  for (const copy of ['copy', 'backup-copy']) {
    await active(bank, copy)
    for (const item of items) t.deepEqual((await bank.getItem({ TableName: copy, Key: { pk: item.pk } })).Item, item)
    const query = { KeyConditionExpression: 'n = :n', ExpressionAttributeValues: { ':n': { N: '7' } } }
    t.deepEqual((await bank.query({ TableName: copy, IndexName: 'byN', ...query })).Items, [items[7]])
  }
  const tables = await records()
  t.is(new Set(tables.map(({ keySecretId }) => keySecretId!.toString())).size, 3)
  for (const copy of tables.filter(({ name }) => name !== TableName)) {
    t.like(copy, { account: BANK, resourcePolicy: undefined, deletionProtection: false, matchedSource: true })
    t.deepEqual(copy.tags, [])
    t.is(copy.sse!.keyArn.split(':')[4], BANK)
  }
  await close()
  const entries = (await readFile(auditLog, 'utf8'))
    .trim()
    .split('\n')
    .map(line => JSON.parse(line) as AuditEntry)
  t.deepEqual(
    entries.filter(({ action }) => action === ACTION).map(entry => [entry.result, entry.resource, recipientsOf(entry)]),
    Array(2).fill(['allowed', ARN, [BANK, SHOP]]),
  )
})

test.serial('only a consent by name admits a caller whose own policy agrees', async t => {
  const { shop, fromTime, fromBackup, setPolicy } = await start(t)
  const backup = await backedUp(shop, TableName)
  const answers = async (user: string) => [await refusal(fromTime(user)), await refusal(fromBackup(user, backup))]
  t.deepEqual(await answers('bank'), [REFUSED, REFUSED])
  const wide = { ...CONSENT, Resource: '*' }
  for (const statements of [
    ...['*', 'dynamodb:*', 'tavola:*', 'tavola:Restore*', 'dynamodb:RestoreTableToPointInTime'].map(Action => [
      { ...wide, Action },
    ]),
    [{ ...wide, Action: undefined, NotAction: 'dynamodb:DeleteTable' }],
    [{ ...wide, Principal: { AWS: '333333333333' } }],
    [{ ...wide, Condition: { 'ForAllValues:StringEquals': { 'dynamodb:LeadingKeys': 'one' } } }],
    [wide, { ...wide, Effect: 'Deny', Action: '*' }],
  ]) {
    await setPolicy(...statements)
    t.deepEqual(await answers('bank'), [REFUSED, REFUSED], JSON.stringify(statements))
  }
  await setPolicy(CONSENT, { ...CONSENT, Effect: 'Deny', Action: 'dynamodb:*' })
  for (const answer of await answers('bank')) t.regex(answer, /explicit deny in a resource-based policy/)
  await setPolicy(CONSENT, { ...wide, Action: 'dynamodb:*', Principal: { AWS: `arn:aws:iam::${BANK}:user/clerk` } })
  for (const answer of await answers('teller')) t.regex(answer, /no identity-based policy allows the tavola:Restore/)
  for (const answer of await answers('clerk')) t.regex(answer, /no identity-based policy allows the dynamodb:Restore/)

  await drop(shop, TableName)
  t.deepEqual(await answers('bank'), [REFUSED, REFUSED])
  await create(shop, tableOf(TableName))
  await setPolicy(CONSENT)
  const [final] = (await shop.listBackups({ BackupType: 'SYSTEM' })).BackupSummaries!
  for (const arn of [backup, final!.BackupArn!]) t.is(await refusal(fromBackup('bank', arn)), REFUSED)
})

test.serial("a Table's annotations admit the accounts of the listed namespaces", async t => {
  const { endpoint, fromTime, setPolicy, write, records } = await start(t)
  const acting = async (account: string, TargetTableName: string) => {
    const target = 'DynamoDB_20120810.RestoreTableToPointInTime'
    const headers = {
      'content-type': 'application/x-amz-json-1.0',
      'x-amz-target': target,
      'x-tavola-account': account,
    }
    const body = JSON.stringify({ SourceTableArn: ARN, TargetTableName, UseLatestRestorableTime: true })
    return (await signedFetch('admin', { method: 'POST', url: endpoint, headers, body })).status
  }
  const key = TABLE_OWNERS + (await records())[0]!.id
  const owner = { table: `${SHOP}:${TableName}`, namespace: 'shop', sharedWith: ['bank', 'old', 'unknown'] }
  await write(`${NAMESPACES}bank`, { account: BANK })
  await write(`${NAMESPACES}old`, { account: DEFAULT_ACCOUNT })
  await write(key, owner)
  await setPolicy({
    ...CONSENT,
    Principal: '*',
    Condition: { StringEquals: { 'aws:PrincipalAccount': '333333333333' } },
  })
  t.is(await refusal(fromTime('bank')), REFUSED)
  t.is(await acting(BANK, 'early'), 400)
  await write(key, { ...owner, acrossAccounts: true })
  await t.notThrowsAsync(fromTime('bank'))
  t.is(await refusal(fromTime('legacy')), REFUSED)
  t.deepEqual(
    [await acting(BANK, 'one'), await acting(DEFAULT_ACCOUNT, 'two'), await acting('444444444444', 'three')],
    [200, 200, 400],
  )
  await setPolicy({ ...CONSENT, Effect: 'Deny' })
  t.is(await acting(BANK, 'denied'), 400)
})

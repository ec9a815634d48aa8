import type { AttributeValue, CreateTableInput } from '@aws-sdk/client-dynamodb'
import test, { type ExecutionContext } from 'ava'
import { until } from '../../scripts/harness/wait.ts'
import { clientOf, RETRYING } from '../helpers/clients.ts'
import { startTestNode } from '../helpers/node.ts'
import { makeTempFolder } from '../helpers/temp.ts'
import { DESKTOP, launchBrowser, textOf, User } from './browser.ts'

export type Item = Record<string, AttributeValue>

export const ADMIN = { accessKeyId: 'ADMINKEY', secretAccessKey: 'the-administrator-secret' }

const browser = await launchBrowser()
export const temp = await makeTempFolder()
export const node = await startTestNode({
  console: 'on',
  inMemory: true,
  triggerHosts: ['127.0.0.1'],
  buckets: `file://${temp.path}`,
})
export const db = clientOf(node.endpoint, { credentials: { ...ADMIN }, ...RETRYING })
export const user = new User(await browser.newPage({ viewport: DESKTOP, timezoneId: 'Asia/Kolkata' }))

test.after.always(async () => {
  await browser.close()
  await node.close()
  await temp.remove()
})

/** All scenarios share one page, because loading a new one costs more than most of them. */
export function scenario(title: string, steps: (t: ExecutionContext) => Promise<void>): void {
  test.serial(title, async t => {
    await user.page.setViewportSize(DESKTOP)
    await steps(t).catch(async error => {
      t.log((await textOf(user.page.locator('body'))).slice(0, 5000), user.errors.splice(0))
      await user.leave()
      throw error
    })
    t.deepEqual(user.errors.splice(0), [])
  })
}

export async function createTable(
  TableName: string,
  items: Item[] = [],
  client = db,
  more: Partial<CreateTableInput> = {},
) {
  await client.createTable({
    TableName,
    BillingMode: 'PAY_PER_REQUEST',
    KeySchema: [{ AttributeName: 'id', KeyType: 'HASH' }],
    AttributeDefinitions: [{ AttributeName: 'id', AttributeType: 'S' }],
    ...more,
  })
  await until(async () => (await client.describeTable({ TableName })).Table!.TableStatus === 'ACTIVE')
  for (const Item of items) await client.putItem({ TableName, Item })
}

export async function stored(TableName: string, id: string): Promise<Item | undefined> {
  return (await db.getItem({ TableName, Key: { id: { S: id } }, ConsistentRead: true })).Item
}

export function note(id: string, text: string): Item {
  return { id: { S: id }, text: { S: text } }
}

export function open(table: string, tab = 'items', parameters = ''): Promise<void> {
  return user
    .open(node.endpoint, `tables/${table}/${tab}${parameters && `?${parameters}`}`)
    .then(() => user.page.locator(`a[href^="#/tables/${table}/${tab}"][aria-current]`).waitFor())
}

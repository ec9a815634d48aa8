/** Lets a table of a single process split, and prints what is left of it. no-links.test.ts runs this. */
import { join } from 'node:path'
import { DynamoDBDocument } from '@aws-sdk/lib-dynamodb'
import { until } from '../../scripts/harness/wait.ts'
import { systemFiles } from '../../server/base/files/filesystem.ts'
import { silent } from '../../server/base/logger.ts'
import { clientOf } from '../helpers/clients.ts'
import { startTestNode } from '../helpers/node.ts'
import { makeTempFolder } from '../helpers/temp.ts'

const TableName = 'items'
const folder = await makeTempFolder()
const warnings: string[] = []
const logger = { ...silent, warn: (_: unknown, message: string) => void warnings.push(message) }
const node = await startTestNode({ dataDir: folder.path, logger, splitBytes: 100_000, growthMs: 100 })
const db = clientOf(node.endpoint)
const docs = DynamoDBDocument.from(db)
await db.createTable({
  TableName,
  BillingMode: 'PAY_PER_REQUEST',
  AttributeDefinitions: [{ AttributeName: 'pk', AttributeType: 'N' }],
  KeySchema: [{ AttributeName: 'pk', KeyType: 'HASH' }],
})
const stores = () => systemFiles.list(join(folder.path, 'partitions'))
const [parent] = (await stores()).filter(name => !name.includes('.'))
for (let pk = 0; pk < 200; pk++) await docs.put({ TableName, Item: { pk, text: 'x'.repeat(600) } })
await until(async () => !(await stores()).includes(parent!))
const { Count: items } = await docs.scan({ TableName })
console.log(JSON.stringify({ hasHardLinks: await systemFiles.hasHardLinks!(join(folder.path, 'x')), items, warnings }))
db.destroy()
await node.close()
await folder.remove()

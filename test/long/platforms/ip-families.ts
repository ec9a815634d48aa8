/** Tests that applications and Tavola's own pods communicate in each IP family of the cluster. */
import { DynamoDB } from '@aws-sdk/client-dynamodb'
import test from 'ava'
import { ALLOW_ALL, type Installation, KEYS, NAMESPACE } from '../../chart/installation.ts'
import { runInPod, withRole } from '../../chart/script-pod.ts'
import { Writer } from '../../chart/writer.ts'
import { type Family, familyOf } from '../../kubernetes/network/addresses.ts'

export function testFamilies(platform: string, tavola: () => Installation, families: Family[]): void {
  test.serial(`${platform}: a pod assumes a role, writes and reads over ${families.join(' and ')}`, async t => {
    for (const { status } of await tavola().kubernetes.pods(NAMESPACE)) {
      const found = status!.podIPs!.map(({ ip }) => familyOf(ip))
      t.deepEqual(found, families)
    }
    await tavola().apply('AccessRole', 'team/writer', { policy: ALLOW_ALL, serviceAccounts: ['default'] })
    await tavola().condition('AccessRole', 'team/writer')
    const script = `
      import { DynamoDB } from '@aws-sdk/client-dynamodb'
      if (!process.env.AWS_ENDPOINT_URL_STS || !process.env.AWS_ENDPOINT_URL_DYNAMODB) throw new Error('no endpoints')
      for (const name of ${JSON.stringify(families)}) {
        const db = new DynamoDB({ requestHandler: { httpsAgent: { family: Number(name.at(-1)) } } })
        const Key = { id: { S: name } }
        await db.putItem({ TableName: 'orders', Item: Key })
        console.log((await db.getItem({ TableName: 'orders', Key, ConsistentRead: true })).Item.id.S)
      }`
    t.is(await runInPod(tavola(), 'team/app', script, withRole('writer')), families.join('\n'))
  })
}

/** Losing each zone in turn moves every leader at least once, and gives every pod a new address. */
export function testFailover(platform: string, tavola: () => Installation): void {
  test.serial(`${platform}: writing continues without each of the zones, and no write is lost`, async t => {
    const { nodes, crashZone, startZone, kubectl } = tavola().kubernetes
    await tavola().apply('Table', `${NAMESPACE}/events`, { ...KEYS, partitions: 4 })
    await tavola().condition('Table', `${NAMESPACE}/events`)
    const writer = new Writer(new DynamoDB(await tavola().clientConfig()), 'events')
    for (const { name, zone } of nodes) {
      const { lost, writes, failures, slowestMs } = await writer.during(async () => {
        await writer.progress()
        await crashZone(zone)
        await kubectl(['wait', `node/${name}`, '--for=condition=Ready=Unknown', '--timeout=120s'])
        await writer.progress()
        await startZone(zone)
        await tavola().rolledOut()
      })
      t.log(`${zone}: ${writes} writes, ${failures.length} failures, the slowest in ${slowestMs} ms`)
      t.deepEqual(lost, [])
    }
  })
}

/**
 * Creates, changes, removes and destroys a `replica` block with two installations that verify signatures. Terraform
 * reaches them through the nginx example of docs/operate/proxies.md. After each change, a second plan must be empty.
 *
 * Usage: node test/clients/terraform/replicas.ts /path/to/terraform-or-tofu [arguments of init]
 */
import assert from 'node:assert/strict'
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import type { DynamoDB } from '@aws-sdk/client-dynamodb'
import { freePorts } from '../../../scripts/cluster/ports.ts'
import { eventually } from '../../../scripts/harness/wait.ts'
import { keyOf, writeCredentials } from '../../api/access.ts'
import { clientOf, RETRYING } from '../../helpers/clients.ts'
import { startNginx } from '../../helpers/nginx.ts'
import { startTestNode } from '../../helpers/node.ts'
import { makeTempFolder } from '../../helpers/temp.ts'
import { terraformIn } from './steps.ts'

const TableName = 'carts'
const CHANGED = '-var=changed=true'

const folder = await makeTempFolder()
const credentials = await writeCredentials(folder.path, { shop: {} })
const port = await freePorts(3)
const address = (offset: number) => `127.0.0.1:${port + offset}`
const regions = ['us-east-1', 'eu-west-1']
const peers = join(folder.path, 'peers.json')
const key = { accessKeyId: 'pair', secretAccessKey: 'the-secret-of-the-pair' }
await writeFile(
  peers,
  JSON.stringify({ peers: regions.map((region, i) => ({ region, endpoint: `http://${address(i)}`, ...key })) }),
)
const nodes = await Promise.all(
  regions.map((region, i) => startTestNode({ region, port: port + i, peers, credentials })),
)
const [east, west] = regions.map((region, i) =>
  clientOf(nodes[i]!.endpoint, { region, credentials: keyOf('shop'), ...RETRYING }),
) as [DynamoDB, DynamoDB]
const stopNginx = await startNginx(folder.path, 'One endpoint for several regions', [
  ['127.0.0.1:8000', address(0)],
  ['127.0.0.1:8001', address(1)],
  ['127.0.0.1:8100', address(2)],
])

/** Compares the regions of the replicas that each installation lists. Undefined means that it has no table. */
async function expectReplicas(...expected: (string[] | undefined)[]): Promise<void> {
  const read = (db: DynamoDB) =>
    db.describeTable({ TableName }).then(
      ({ Table }) => Table!.Replicas?.map(({ RegionName }) => RegionName) ?? [],
      error => assert.equal(error.name, 'ResourceNotFoundException'),
    )
  const readAll = () => Promise.all([east, west].map(read))
  // As in DynamoDB, a deleted replica outlasts its entry in the other region by some seconds.
  await eventually(readAll, expected)
}

try {
  const terraform = await terraformIn(folder.path, `http://${address(2)}`, ['replicas/main.tf'])
  const apply = async (...variables: string[]) => {
    await terraform('apply', '-auto-approve', ...variables)
    await terraform('plan', '-detailed-exitcode', ...variables)
  }
  await apply()
  await expectReplicas(['eu-west-1'], ['us-east-1'])
  await apply(CHANGED)
  const { GlobalSecondaryIndexes, TableArn } = (await west.describeTable({ TableName })).Table!
  assert.equal(GlobalSecondaryIndexes?.[0]?.IndexName, 'by-owner')
  assert.deepEqual((await west.listTagsOfResource({ ResourceArn: TableArn })).Tags, [{ Key: 'team', Value: 'bank' }])
  await apply(CHANGED, '-var=regions=[]')
  await expectReplicas([], undefined)
  await terraform('apply', '-auto-approve', CHANGED)
  await terraform('destroy', '-auto-approve', CHANGED)
  await expectReplicas(undefined, undefined)
} finally {
  await stopNginx()
  for (const db of [east, west]) db.destroy()
  await Promise.all(nodes.map(node => node.close()))
  await folder.remove()
}

/** Starts several installations in the test's process, and connects them through proxies that can be cut. */
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import type { DynamoDB, UpdateTableCommandInput } from '@aws-sdk/client-dynamodb'
import { type Route, routeOf, startDelayProxy } from '../../scripts/harness/delay-proxy.ts'
import { eventually } from '../../scripts/harness/wait.ts'
import { PEER_TARGET, REGION_ADMIN_TARGET } from '../../server/cluster/state/regions.ts'
import { type Credentials, signRequest } from '../../server/gateway/signing/sign.ts'
import type { Timing } from '../../server/services/global-tables/timing.ts'
import { type Api, connect, type Plain } from '../api/api.ts'
import { startTestNode, type TestNodeOptions } from '../helpers/node.ts'
import { makeTempFolder } from '../helpers/temp.ts'

export type Region = Api & { name: string; peersFile: string }

export type Regions = {
  regions: Region[]
  /** Cuts a region off from all others, and returns a function that reconnects it. */
  isolate(region: Region): () => void
  /** Stops a region, and starts it again after `meanwhile`. The region's object gets the new clients. */
  restart(region: Region, meanwhile: () => Promise<unknown>): Promise<void>
  close(): Promise<void>
}

export type RegionsOptions = {
  timing?: Partial<Timing>
  /** Returns the further options of one installation. */
  node?(name: string): TestNodeOptions
}

export const NAMES = ['us-east-1', 'eu-west-1', 'ap-south-1']
export const QUICK = { exchangeMs: 300, busyMs: 50, waitMs: 200, pullMs: 10 }

/** The key that two regions share. */
export function keyOf(a: string, b: string): Credentials {
  const pair = [a, b].sort().join('.')
  return { accessKeyId: pair, secretAccessKey: `the-secret-of-${pair}` }
}

export async function startRegions(count: number, { timing, node }: RegionsOptions = {}): Promise<Regions> {
  const folder = await makeTempFolder()
  const names = NAMES.slice(0, count)
  // The proxies listen before the installations do, so that the files can name them.
  const targets = new Map(names.map(name => [name, { port: 0 }]))
  const ways = await Promise.all(
    names.flatMap(from =>
      names
        .filter(to => to !== from)
        .map(async to => {
          const route: Route = routeOf(0)
          return { from, to, route, proxy: await startDelayProxy({ target: targets.get(to)!, route }) }
        }),
    ),
  )
  const start = async (name: string): Promise<Region> => {
    const peers = ways
      .filter(({ from }) => from === name)
      .map(({ to, proxy }) => ({ region: to, endpoint: `http://127.0.0.1:${proxy.port}`, ...keyOf(name, to) }))
    const peersFile = join(folder.path, `${name}.json`)
    await writeFile(peersFile, JSON.stringify({ peers }))
    const options = { region: name, peers: peersFile, replicationTiming: { ...QUICK, ...timing } }
    const started = await startTestNode({ inMemory: true, ...options, ...node?.(name) })
    targets.get(name)!.port = Number(new URL(started.endpoint).port)
    return { name, peersFile, node: started, ...connect(started.endpoint, name) }
  }
  const regions = await Promise.all(names.map(start))
  return {
    regions,
    async restart(region, meanwhile) {
      await region.node.close()
      await meanwhile()
      const { db } = region
      Object.assign(region, await start(region.name))
      db.destroy()
    },
    isolate({ name }) {
      const links = ways
        .filter(({ from, to }) => from === name || to === name)
        .flatMap(({ route }) => [route.out, route.back])
      for (const link of links) link.cut()
      return () => {
        for (const link of links) link.heal()
      }
    },
    async close() {
      for (const { db } of regions) db.destroy()
      await Promise.all(ways.map(({ proxy }) => proxy.close()))
      await Promise.all(regions.map(({ node }) => node.close()))
      await folder.remove()
    },
  }
}

/** Returns the table's status, followed by each replica's region and status. */
export async function statusOf(db: DynamoDB, TableName: string): Promise<string> {
  const { Table } = await db.describeTable({ TableName }).catch(() => ({ Table: undefined }))
  const replicas = (Table?.Replicas ?? []).map(({ RegionName, ReplicaStatus }) => `${RegionName} ${ReplicaStatus}`)
  return [Table?.TableStatus ?? 'missing', ...replicas.sort()].join(', ')
}

/** Resolves when each of the regions shows the others as its active replicas. */
export async function settled(regions: Region[], TableName: string): Promise<void> {
  for (const region of regions) {
    const others = regions.filter(other => other !== region).map(({ name }) => `${name} ACTIVE`)
    const expected = ['ACTIVE', ...others.sort()].join(', ')
    await eventually(() => statusOf(region.db, TableName), expected)
  }
}

type Creation = NonNullable<NonNullable<UpdateTableCommandInput['ReplicaUpdates']>[number]['Create']>

/** Adds the other regions to the table of the first, one after the other. */
export async function replicate(regions: Region[], TableName: string, more: Partial<Creation> = {}): Promise<void> {
  for (let count = 2; count <= regions.length; count++) {
    await regions[0]!.db.updateTable({
      TableName,
      ReplicaUpdates: [{ Create: { RegionName: regions[count - 1]!.name, ...more } }],
    })
    await settled(regions.slice(0, count), TableName)
  }
}

/** Returns all items, ordered by `pk`. */
export async function itemsOf({ docs }: Api, TableName: string, IndexName?: string): Promise<Plain[]> {
  const items: Plain[] = []
  let ExclusiveStartKey: Plain | undefined
  do {
    const page = await docs.scan({ TableName, IndexName, ExclusiveStartKey })
    items.push(...page.Items!)
    ExclusiveStartKey = page.LastEvaluatedKey
  } while (ExclusiveStartKey)
  return items.sort((a, b) => (a.pk < b.pk ? -1 : 1))
}

/** Calls an operation that the AWS SDK lacks. The result is `done`, or the error's code and message. */
export async function callOwn({ node, name }: Region, operation: string, input: object, credentials: Credentials) {
  const target = operation === 'RemoveLostReplica' ? REGION_ADMIN_TARGET : PEER_TARGET
  const body = JSON.stringify(input)
  const unsigned = { 'content-type': 'application/x-amz-json-1.0', 'x-amz-target': `${target}.${operation}` }
  const options = { credentials, region: name, service: 'dynamodb', now: Date.now() }
  const headers = signRequest({ method: 'POST', url: node.endpoint, headers: unsigned, body }, options)
  const response = await fetch(node.endpoint, { method: 'POST', headers, body })
  const answer = (await response.json()) as { __type: string; message?: string; Message?: string }
  return response.ok ? 'done' : `${answer.__type.split('#')[1]}: ${answer.message ?? answer.Message}`
}

export function removeByForce(region: Region, TableName: string, RegionName: string): Promise<string> {
  return callOwn(
    region,
    'RemoveLostReplica',
    { TableName, RegionName },
    { accessKeyId: 'test', secretAccessKey: 'test' },
  )
}

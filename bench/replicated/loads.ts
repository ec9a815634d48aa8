/** The loads of the cluster benchmark, in the order in which they run. */
import type { Request, Traffic } from '../disk/contestant.ts'
import { CLUSTER } from '../targets.ts'
import type { Job } from './turn.ts'

export type Load = {
  name: string
  traffic: Traffic
  /** The load is measured from the start of this job to its end. */
  job?: Job
  /** The load needs the application's table or that of large items, or goes directly to the cluster's NATS. */
  target?: 'tickets' | 'large' | 'log'
  /** Only a database with DynamoDB's API can take the load. */
  needsApi?: boolean
}

const BATCH_CONNECTIONS = 8

export const DEFAULT_LOADS = 'get,query,put,insert,mixed,backup,split,index,application'

/** `--loads api` stands for these eighteen, whose ratios to ExtendDB give one mean. */
export const API_LOADS = [
  ...['get', 'query', 'filter', 'projection', 'scan', 'filtered-scan', 'batch-get', 'select', 'transact-get', 'put'],
  ...['update', 'insert', 'batch-write', 'plain-transaction', 'index-query', 'indexed', 'large-get', 'large-put'],
]

/** New items follow Query, whose results they would enlarge. A split, an index, other tables and deletes would affect earlier loads. */
export function loadsOf(connections: number, rate: number): Load[] {
  const only = (request: Request): Traffic => ({ mix: { [request]: 100 }, connections })
  const batches = (request: Request): Traffic => ({ ...only(request), connections: BATCH_CONNECTIONS })
  const mixed: Traffic = { mix: { 'consistent GetItem': 80, PutItem: 20 }, connections, rate }
  const application: Traffic['mix'] = {
    'read ticket': 40,
    'list tickets': 10,
    'open ticket': 10,
    'assign ticket': 30,
    'assign two tickets': 10,
  }
  return [
    { name: 'get', traffic: only('consistent GetItem') },
    { name: 'query', traffic: only('Query') },
    { name: 'filter', traffic: only('filtered Query'), needsApi: true },
    { name: 'projection', traffic: only('projected Query'), needsApi: true },
    { name: 'count', traffic: only('counting Query'), needsApi: true },
    { name: 'scan', traffic: batches('Scan'), needsApi: true },
    { name: 'filtered-scan', traffic: batches('filtered Scan'), needsApi: true },
    { name: 'batch-get', traffic: batches('BatchGetItem'), needsApi: true },
    { name: 'select', traffic: only('SELECT'), needsApi: true },
    { name: 'transact-get', traffic: only('TransactGetItems'), needsApi: true },
    { name: 'put', traffic: only('PutItem') },
    { name: 'update', traffic: only('UpdateItem'), needsApi: true },
    { name: 'update-statement', traffic: only('UPDATE'), needsApi: true },
    { name: 'lone', traffic: { mix: { PutItem: 100 }, connections: 1 } },
    { name: 'insert', traffic: only('new PutItem') },
    { name: 'idle', traffic: { mix: {}, connections: 0 } },
    { name: 'mixed', traffic: mixed },
    { name: 'batch-write', traffic: batches('BatchWriteItem'), needsApi: true },
    { name: 'transaction', traffic: only('transaction'), needsApi: true },
    { name: 'plain-transaction', traffic: only('transaction without token'), needsApi: true },
    { name: 'lone-transaction', traffic: { ...only('transaction'), connections: 1 }, needsApi: true },
    { name: 'backup', traffic: mixed, job: 'backup' },
    { name: 'split', traffic: mixed, job: 'split' },
    { name: 'index', traffic: { ...mixed, rate: CLUSTER.index.requestsPerSecond }, job: 'index' },
    { name: 'application', traffic: { mix: application, connections }, target: 'tickets' },
    { name: 'index-query', traffic: only('list tickets'), target: 'tickets' },
    { name: 'records', traffic: batches('GetRecords'), target: 'tickets', needsApi: true },
    { name: 'indexed', traffic: only('open ticket'), target: 'tickets' },
    { name: 'large-get', traffic: batches('large GetItem'), target: 'large', needsApi: true },
    { name: 'large-put', traffic: batches('large PutItem'), target: 'large', needsApi: true },
    { name: 'delete', traffic: only('DeleteItem'), needsApi: true },
    { name: 'log', traffic: only('PutItem'), target: 'log' },
  ]
}

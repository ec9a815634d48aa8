/** The loads of the cluster benchmark, in the order in which they run. */
import type { Request, Traffic } from '../disk/contestant.ts'
import { CLUSTER } from '../targets.ts'
import type { Job } from './turn.ts'

export type Load = {
  name: string
  traffic: Traffic
  /** The load is measured from the start of this job to its end. */
  job?: Job
  /** The load needs the application's table, or goes directly to the cluster's NATS. */
  target?: 'tickets' | 'log'
  /** The peers have no equivalent of the load. */
  isOwn?: boolean
}

const BATCH_CONNECTIONS = 8

export const DEFAULT_LOADS = 'get,query,put,insert,mixed,backup,split,index,application'

/** New items follow Query, whose results they would enlarge. A split, an index and a second table would affect earlier loads. */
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
    { name: 'filter', traffic: only('filtered Query'), isOwn: true },
    { name: 'scan', traffic: batches('Scan'), isOwn: true },
    { name: 'batch-get', traffic: batches('BatchGetItem'), isOwn: true },
    { name: 'put', traffic: only('PutItem') },
    { name: 'lone', traffic: { mix: { PutItem: 100 }, connections: 1 } },
    { name: 'insert', traffic: only('new PutItem') },
    { name: 'idle', traffic: { mix: {}, connections: 0 } },
    { name: 'mixed', traffic: mixed },
    { name: 'batch-write', traffic: batches('BatchWriteItem'), isOwn: true },
    { name: 'transaction', traffic: only('transaction'), isOwn: true },
    { name: 'lone-transaction', traffic: { ...only('transaction'), connections: 1 }, isOwn: true },
    { name: 'backup', traffic: mixed, job: 'backup' },
    { name: 'split', traffic: mixed, job: 'split' },
    { name: 'index', traffic: { ...mixed, rate: CLUSTER.index.requestsPerSecond }, job: 'index' },
    { name: 'application', traffic: { mix: application, connections }, target: 'tickets' },
    { name: 'indexed', traffic: only('open ticket'), target: 'tickets' },
    { name: 'log', traffic: only('PutItem'), target: 'log' },
  ]
}

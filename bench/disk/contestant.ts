/** What the benchmarks `disk` and `replicated` need from a database. */
import type { Sample as AnySample } from '../../server/tools/bench/generator/sample.ts'
import { below, type Dataset } from './dataset.ts'

/** All requests choose their keys uniformly. `hot GetItem` chooses among the hot items only. */
export type Request =
  | 'GetItem'
  | 'consistent GetItem'
  | 'hot GetItem'
  | 'Query'
  | 'PutItem'
  | 'new PutItem'
  | TicketRequest
  | ApiRequest

/** Only DynamoDB's API has these. A batch has 25 items, a transaction writes two or reads four, and a Scan reads 200. */
export type ApiRequest =
  | 'filtered Query'
  | 'projected Query'
  | 'counting Query'
  | 'Scan'
  | 'filtered Scan'
  | 'BatchGetItem'
  | 'BatchWriteItem'
  | 'UpdateItem'
  | 'DeleteItem'
  | 'transaction'
  | 'transaction without token'
  | 'TransactGetItems'
  | 'SELECT'
  | 'UPDATE'
  | 'large GetItem'
  | 'large PutItem'
  | 'GetRecords'

/** The requests of the application in `tickets.ts`. */
export type TicketRequest = 'read ticket' | 'list tickets' | 'open ticket' | 'assign ticket' | 'assign two tickets'

export type Traffic = {
  /** The share of each request in percent. */
  mix: Partial<Record<Request, number>>
  connections: number
  /** Requests per second, at random intervals, whether or not answers arrive. Without it, no connection is ever idle. */
  rate?: number
}

export type Sample = AnySample<Request>

/** Ends the traffic and returns all its requests. */
export type StopTraffic = () => Promise<Sample[]>

export type Job = 'backup' | 'split'

export type Database = {
  /** Returns the ids of the processes that were started. Their descendants count too. */
  pids(): number[]
  /** Creates the table and loads it. */
  fill(): Promise<void>
  /** Creates the application's table and loads it. */
  fillTickets(): Promise<void>
  readHotItems(): Promise<void>
  /** Resolves when the traffic has run for a second. */
  offer(traffic: Traffic): Promise<StopTraffic>
  /** Resolves when the job for which the database was started is running. The result tells whether it has finished. */
  beginJob?(): Promise<() => Promise<boolean>>
  /** Stops the database in an orderly way, which includes a checkpoint. */
  stop(): Promise<void>
}

export type Contestant = {
  name: string
  /** The number of copies that it keeps of each item. */
  copies: number
  hasJobs: boolean
  /** Starts the database on a folder that is empty or holds the dataset. */
  start(folder: string, dataset: Dataset, job?: Job): Promise<Database>
}

/** Returns a function that draws requests by their shares. */
export function lotteryOf(mix: Traffic['mix']): () => Request {
  const lots = Object.entries(mix).flatMap(([request, share]) => Array<Request>(share).fill(request as Request))
  return () => lots[below(lots.length)]!
}

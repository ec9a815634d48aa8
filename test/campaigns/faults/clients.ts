/** One SDK client per server, configured as an application would configure it. */
import { type DynamoDB, DynamoDBServiceException } from '@aws-sdk/client-dynamodb'
import { clientOf, RETRYING } from '../../helpers/clients.ts'
import { type Api, ApiError, CutOff } from '../crash/api.ts'
import type { Tally } from './tally.ts'

/** The SDK has no timeouts by default. */
const TIMEOUTS = { requestTimeout: 20_000, connectionTimeout: 3000 }

export type Client = {
  /** The server's name. */
  server: string
  dynamodb: DynamoDB
  /** A client without retries, for requests that are not idempotent. */
  once: DynamoDB
}

export function connectTo(server: string, endpoint: string): Client {
  const options = { requestHandler: TIMEOUTS }
  return { server, dynamodb: clientOf(endpoint, { ...options, ...RETRYING }), once: clientOf(endpoint, options) }
}

export function closeClient({ dynamodb, once }: Client): void {
  dynamodb.destroy()
  once.destroy()
}

/** Tells a failure of the service from a refusal of the request. */
export function isFailure(error: Error): boolean {
  const refused = error instanceof DynamoDBServiceException && error.$fault === 'client'
  return !refused || /Throttl|Exceeded/.test(error.name)
}

/** Adapts a client for the bank workload. A failed request counts as one with an unknown outcome. */
export function apiBy({ server, dynamodb, once }: Client, tally: Tally): Api {
  return async (operation, input) => {
    // A transaction has a token, so that it may be repeated; reads may be; single updates may not.
    const isOnce = operation === 'UpdateItem'
    const db = (isOnce ? once : dynamodb) as unknown as Record<string, (input: object) => never>
    const name = operation[0]!.toLowerCase() + operation.slice(1)
    try {
      return await tally.count(isOnce ? `${server}, asked once` : server, async () => db[name]!(input), isFailure)
    } catch (error) {
      if (isFailure(error as Error)) throw new CutOff((error as Error).message)
      const { name, message } = error as Error
      throw new ApiError({ __type: `#${name}`, message })
    }
  }
}

import {
  CreateEventSourceMappingCommand,
  type CreateEventSourceMappingCommandInput,
  DeleteEventSourceMappingCommand,
  GetEventSourceMappingCommand,
  LambdaClient,
  UpdateEventSourceMappingCommand,
  type UpdateEventSourceMappingCommandInput,
} from '@aws-sdk/client-lambda'
import type { ExecutionContext } from 'ava'
import { until } from '../../scripts/harness/wait.ts'
import { clientConfig } from '../helpers/clients.ts'

export type EventRecord = {
  eventID: string
  eventName: string
  eventSourceARN: string
  userIdentity?: unknown
  dynamodb: { SequenceNumber: string; NewImage?: { n?: { N: string } }; Keys: { pk: { S: string } } }
}

export type Event = {
  Records: EventRecord[]
  window?: { start: string; end: string }
  state?: { sum?: number }
  shardId?: string
  isFinalInvokeForWindow?: boolean
}

export class Mappings {
  readonly lambda: LambdaClient

  constructor(endpoint: string) {
    this.lambda = new LambdaClient(clientConfig(endpoint))
  }

  /** One that goes with the test, once it is enabled. @returns its id */
  async make(t: ExecutionContext, input: CreateEventSourceMappingCommandInput): Promise<string> {
    const command = new CreateEventSourceMappingCommand({ StartingPosition: 'TRIM_HORIZON', ...input })
    const { UUID } = await this.lambda.send(command)
    t.teardown(() => this.lambda.send(new DeleteEventSourceMappingCommand({ UUID })).catch(() => {}))
    await this.reaches(UUID!, 'Enabled')
    return UUID!
  }

  async change(UUID: string, input: Omit<UpdateEventSourceMappingCommandInput, 'UUID'>, state: string): Promise<void> {
    await this.lambda.send(new UpdateEventSourceMappingCommand({ UUID, ...input }))
    await this.reaches(UUID, state)
  }

  async reaches(UUID: string, state: string): Promise<void> {
    await until(async () => (await this.show(UUID)).State === state)
  }

  show(UUID: string) {
    return this.lambda.send(new GetEventSourceMappingCommand({ UUID }))
  }
}

/** The values of `n` in the new images of an event. */
export function numbersOf({ Records }: Event): number[] {
  return Records.map(({ dynamodb }) => Number(dynamodb.NewImage!.n!.N))
}

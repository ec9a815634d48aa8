/** Groups the operations of all services by protocol, and puts the steps of their kind around their handlers. */
import type { Access } from '../telemetry/errors.ts'
import type { Answer, Arrival, Call, InputRule, Operation, Work } from './operation.ts'
import type { Protocol, Router } from './protocol.ts'
import type { Api } from './service.ts'

type AnyOperation = Operation<InputRule, unknown>

export type Route = Omit<AnyOperation, 'handle'> &
  Pick<Api, 'callOf'> & {
    handle(input: unknown, call: unknown, arrival: Arrival): Answer | Promise<Answer>
    action: string
    /** The operation changes nothing, so it can still be refused after it has run. */
    isRead: boolean
    /** It is defined if a refusal counts as one throttled read or write. */
    singleAccess: Access | undefined
  }

export type RouteSteps = {
  queue?(call: Call, work: Work, arrival: Arrival, handle: () => Promise<Answer>): Promise<Answer>
  /** Resolves when all processes behind the port know the metadata changes that this one knows. */
  synchronize?(): Promise<void>
}

/** `router` is undefined until `load` has resolved, if some operations are loaded at their first request. */
export type Endpoint = { protocol: Protocol; router: Router<Route> | undefined; load(): Promise<void> }

/** Returns one endpoint for each protocol, beginning with `first`. */
export function endpointsOf(first: Protocol, apis: Api[], steps: RouteSteps): Endpoint[] {
  return [...new Set([first, ...apis.map(({ protocol }) => protocol)])].map(protocol => {
    const own = apis.filter(api => api.protocol === protocol)
    const routerOf = (lists: AnyOperation[][]) =>
      protocol.router(lists.flatMap((list, i) => list.map(operation => routeOf(operation, own[i]!, steps))))
    const lists = own.map(({ operations }) => operations)
    const endpoint: Endpoint = {
      protocol,
      router: lists.every(Array.isArray) ? routerOf(lists) : undefined,
      async load() {
        const loaded = await Promise.all(lists.map(list => (Array.isArray(list) ? list : list())))
        endpoint.router ??= routerOf(loaded)
      },
    }
    if (!endpoint.router && (protocol === first || !protocol.claims))
      throw new Error('the operations of this protocol cannot be loaded at their first request')
    return endpoint
  })
}

function routeOf(operation: AnyOperation, { protocol, callOf }: Api, steps: RouteSteps): Route {
  const { name, kind } = operation
  return {
    ...operation,
    callOf,
    action: `${protocol.signingName}:${name}`,
    isRead: kind.endsWith('-read'),
    singleAccess: kind === 'item-read' ? 'read' : kind === 'item-write' ? 'write' : undefined,
    handle: handlerOf(operation, steps),
  }
}

function handlerOf({ kind, work, handle }: AnyOperation, { queue, synchronize }: RouteSteps): Route['handle'] {
  if (work && queue)
    return (input, call, arrival) =>
      queue(call as Call, work(input), arrival, () => Promise.resolve(handle(input, call)))
  if (kind !== 'table' || !synchronize) return handle
  // The client's next request may reach any process. Item operations need no wait, because all ask the same partitions.
  return async (input, call) => {
    try {
      return await handle(input, call)
    } finally {
      await synchronize()
    }
  }
}

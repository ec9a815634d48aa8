/** AWS's JSON protocols: `POST /`, with the operation in the header `X-Amz-Target`. */
import { DynamoError, service } from '../../data/model/errors.ts'
import { mayHaveSets, withSortedSets } from '../../data/model/sets.ts'
import { endsConnection, hasBody, receiveBody } from '../http/body.ts'
import { parseObject, parseObjectInSteps } from '../http/json.ts'
import { SMALL_BODY_BYTES } from '../http/limits.ts'
import { Allocation } from '../http/memory-budget.ts'
import { type HttpRequest, NOT_FOUND, type Reply } from '../http/message.ts'
import { type Answer, JsonText } from '../operation.ts'
import type { Exchange, Protocol } from '../protocol.ts'

const TYPE_1_0 = 'application/x-amz-json-1.0'
const TYPE_1_1 = 'application/x-amz-json-1.1'
/** Every valid request of version 1.1 is smaller, and such a body is parsed without delaying other requests. */
const MAX_1_1_BYTES = 256 * 1024
/** DynamoDB refuses an oversized body with the status alone. */
const TOO_LARGE: Reply = { status: 413, type: '', body: '' }

export const DYNAMODB_JSON = awsJson10('DynamoDB_20120810', 'dynamodb')

/** Version 1.0, as DynamoDB speaks it. `target` is the part of `X-Amz-Target` before the dot. */
export function awsJson10(target: string, signingName: string): Protocol {
  return {
    ...byTarget(target, signingName),
    decline: exchange => (jsonType(exchange.request) || !hasBody(exchange.request) ? undefined : refuseType(exchange)),
    parsesFirst: true,
    checksAccounts: true,
    parse({ budget }, content) {
      if (content.length > SMALL_BODY_BYTES) return parseObjectInSteps(content, budget)
      return content.length === 0 ? undefined : parseObject(content)
    },
    reply: ({ request }, answer) => ({ status: 200, type: jsonType(request) ?? TYPE_1_0, body: textOf(answer) }),
    refusal,
  }
}

/** Version 1.1, as Application Auto Scaling speaks it. */
export function awsJson11(target: string, signingName: string): Protocol {
  const common = byTarget(target, signingName)
  return {
    ...common,
    claims: (request, path) => common.claims(request, path) && !jsonType(request),
    parse(_, content) {
      if (content.length > MAX_1_1_BYTES) throw service('ValidationException', 'The request is larger than 256 KB')
      return parseObject(content)
    },
    reply: (_, answer) => ({ status: 200, type: TYPE_1_1, body: textOf(answer) }),
    refusal(_, { code, status, message }) {
      const type = code === 'InternalServerError' ? 'InternalServiceException' : code
      return { status, type: TYPE_1_1, body: JSON.stringify({ __type: type, Message: message }) }
    },
  }
}

function byTarget(
  target: string,
  signingName: string,
): Required<Pick<Protocol, 'signingName' | 'claims' | 'router' | 'unknown'>> {
  const prefix = `${target}.`
  return {
    signingName,
    claims: ({ method, headers }, path) =>
      method === 'POST' && path === '/' && String(headers['x-amz-target']).startsWith(prefix),
    router(operations) {
      const targets = new Map(operations.map(operation => [prefix + operation.name, operation]))
      return ({ headers }) => targets.get(headers['x-amz-target'] as string)
    },
    unknown: () => service('UnknownOperationException'),
  }
}

/** Returns the content type without its parameters, if DynamoDB supports it. */
export function jsonType({ headers }: HttpRequest): string | undefined {
  const header = headers['content-type']
  if (header === TYPE_1_0) return TYPE_1_0
  const type = header?.split(';', 1)[0]?.trim()
  return type === TYPE_1_0 || type === 'application/json' ? type : undefined
}

export function textOf(answer: Answer): string | Buffer {
  if (answer === undefined) return ''
  if (!(answer instanceof JsonText)) return JSON.stringify(answer)
  const { content } = answer
  return typeof content === 'string' || mayHaveSets(content) ? withSortedSets(answer.text) : content
}

function refusal({ request }: Exchange, error: DynamoError): Reply {
  if (error.status === TOO_LARGE.status) return TOO_LARGE
  return { status: error.status, type: jsonType(request) ?? TYPE_1_0, body: error.toBody() }
}

/** DynamoDB checks the size of a body before its type. */
async function refuseType(exchange: Exchange): Promise<Reply> {
  const memory = new Allocation(exchange.budget)
  try {
    await receiveBody(exchange.request, memory)
    return NOT_FOUND
  } catch (error) {
    if (!(error instanceof DynamoError)) throw error
    return { ...refusal(exchange, error), closes: endsConnection(exchange.request, error) }
  } finally {
    memory.release()
  }
}

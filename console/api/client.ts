/** Sends signed requests to the server that the page came from. */
import { parseJson } from '../../server/data/model/json.ts'
import type { Table } from '../model/types.ts'
import { type Credentials, canonicalQuery, signedHeaders } from './sign.ts'

/** With `account`, an administrator works in that account. */
export type ClientSettings = { credentials: Credentials; region: string; account?: string }

type Options = {
  method?: string
  service?: string
  query?: Record<string, string | undefined>
  headers?: Record<string, string>
  input?: object
}

type HttpRequest = { method?: string; headers?: Record<string, string>; body?: string }

const TIMEOUT_MS = 30_000
const NO_ANSWER = 'The server did not answer. If you made a change, check whether it took effect before you repeat it.'
const THROTTLED = /^(Throttling|ProvisionedThroughputExceeded|RequestLimitExceeded)/
const RETRY_DELAYS_MS = [100, 300, 1000, 2000, 4000]

export class ApiError extends Error {
  readonly code: string

  constructor(code: string, message: string) {
    super(message)
    this.code = code
  }
}

/** It also accepts the `code` of an error within a batch. */
export function isThrottled(error: unknown): boolean {
  return THROTTLED.test((error as { code?: string }).code ?? '')
}

/** Returns a handler for `catch` that turns one error code into undefined. */
export function ignoring(code: string): (error: unknown) => undefined {
  return error => {
    if (!(error instanceof ApiError && error.code === code)) throw error
  }
}

/** The settings never change, so work that is under way stays in its account when the user switches to another. */
export class Client {
  readonly settings: ClientSettings

  constructor(settings: ClientSettings) {
    this.settings = settings
  }

  /** Only throttled requests are repeated, because only they are known to have had no effect. */
  async call<T = object>(operation: string, input: object, api?: string): Promise<T> {
    const attempt = () => this.callOnce<T>(operation, input, api)
    for (const delay of RETRY_DELAYS_MS) {
      try {
        return await attempt()
      } catch (error) {
        if (!isThrottled(error)) throw error
        await new Promise(resolve => setTimeout(resolve, delay))
      }
    }
    return attempt()
  }

  callOnce<T = object>(operation: string, input: object, api = 'DynamoDB'): Promise<T> {
    const headers = { 'content-type': 'application/x-amz-json-1.0', 'x-amz-target': `${api}_20120810.${operation}` }
    return this.request<T>('/', { method: 'POST', headers, input })
  }

  /** Collects `member` from all pages. `tokens` names the page token in the response and in the request. */
  async list<T>(
    operation: string,
    input: object,
    member: string,
    tokens: [string, string] = ['NextToken', 'NextToken'],
  ): Promise<T[]> {
    const all: T[] = []
    let token: unknown
    do {
      const page = await this.call<Record<string, unknown>>(operation, { ...input, [tokens[1]]: token })
      all.push(...((page[member] ?? []) as T[]))
      token = page[tokens[0]]
    } while (token)
    return all
  }

  /** Returns undefined if the table does not exist. */
  describeTable(TableName: string): Promise<Table | undefined> {
    return this.call<{ Table: Table }>('DescribeTable', { TableName }).then(
      ({ Table }) => Table,
      ignoring('ResourceNotFoundException'),
    )
  }

  request<T>(path: string, options: Options = {}): Promise<T> {
    const { method = 'GET', service = 'dynamodb', query = {}, input } = options
    const { account } = this.settings
    const url = Object.assign(new URL(path, location.origin), { search: canonicalQuery(query) })
    const body = input && JSON.stringify(input)
    const headers = { ...options.headers }
    if (account && !path.startsWith('/admin/')) headers['x-tavola-account'] = account
    const signed = signedHeaders({ method, url, headers, body: body ?? '' }, { ...this.settings, service })
    return fetchJson(url, { method, body, headers: signed })
  }
}

export async function fetchJson<T>(url: URL | string, request: HttpRequest = {}): Promise<T> {
  const response = await send(url, request)
  const { status, responseText: text } = response
  if (status >= 200 && status < 300) return parseJson(text || '{}')
  if (!response.getResponseHeader('content-type')?.includes('json'))
    throw new ApiError(`HTTP ${status}`, text.slice(0, 500))
  const { __type, message, Message } = JSON.parse(text)
  const code = __type?.split('#').at(-1) ?? response.getResponseHeader('x-amzn-errortype') ?? `HTTP ${status}`
  throw new ApiError(code, message ?? Message ?? 'The request failed.')
}

/** In Chromium, XMLHttpRequest takes a fifth less time than `fetch` with a timeout. An upload sends thousands. */
function send(url: URL | string, { method = 'GET', headers = {}, body }: HttpRequest): Promise<XMLHttpRequest> {
  return new Promise((resolve, reject) => {
    const request = new XMLHttpRequest()
    request.open(method, url)
    request.timeout = TIMEOUT_MS
    for (const [name, value] of Object.entries(headers)) request.setRequestHeader(name, value)
    request.onloadend = () => (request.status === 0 ? reject(new Error(NO_ANSWER)) : resolve(request))
    request.send(body)
  })
}

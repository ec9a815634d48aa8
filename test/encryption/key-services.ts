/** Mocks of key services. The statuses and errors of the Vault mock are those of Vault 1.21. */
import { once } from 'node:events'
import { createServer, type IncomingMessage } from 'node:http'
import type { AddressInfo } from 'node:net'
import { text } from 'node:stream/consumers'
import type { ExecutionContext } from 'ava'
import { DataKey } from '../../server/ports/encryption/data-key.ts'
import { tempFolder } from '../helpers/temp.ts'
import { writeKeys } from './helpers.ts'

export type Answer = [status: number, body: object | string | null]
type Handler = (request: IncomingMessage, body: Record<string, string>) => Answer

export const SEALED: Answer = [503, { errors: ['Vault is sealed'] }]
const DENIED: Answer = [403, { errors: ['permission denied'] }]

const master = new DataKey()
export const seal = (plaintext: string, context: unknown) =>
  master.encrypt(plaintext, JSON.stringify(context)).toString('base64')
export const unseal = (sealed: string, context: unknown) =>
  String(master.decrypt(Buffer.from(sealed, 'base64'), JSON.stringify(context)))

export async function mock(t: ExecutionContext, handle: Handler): Promise<string> {
  const server = createServer(async (request, response) => {
    const [status, body] = handle(request, JSON.parse((await text(request)) || '{}'))
    response.writeHead(status, { connection: 'close' }).end(typeof body === 'string' ? body : JSON.stringify(body))
  }).listen(0, '127.0.0.1')
  await once(server, 'listening')
  t.teardown(() => void server.close())
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`
}

/** A Vault with the key `a/b/main`, and the role `db` at the auth method `k8s`. */
export async function mockVault(t: ExecutionContext) {
  const state = {
    logins: 0,
    tokens: new Set<unknown>(),
    isKeyForbidden: false,
    /** These replace the answers to all requests, and to logins. */
    answer: undefined as Answer | undefined,
    loginAnswer: undefined as Answer | undefined,
  }
  const url = await mock(t, ({ url, headers }, { role, jwt, plaintext, ciphertext, associated_data }) => {
    if (state.answer) return state.answer
    if (url === '/v1/auth/k8s/login' && role === 'db' && jwt === 'jwt') {
      if (state.loginAnswer) return state.loginAnswer
      const token = `token-${++state.logins}`
      state.tokens.add(token)
      return [200, { auth: { client_token: token } }]
    }
    if (!state.tokens.has(headers['x-vault-token'])) return DENIED
    if (url === '/v1/auth/token/revoke-self' && state.tokens.delete(headers['x-vault-token'])) return [204, '']
    if (state.isKeyForbidden || url!.includes('/forbidden')) return DENIED
    if (url === '/v1/a/b/keys/main') return [200, { data: { latest_version: 1 } }]
    if (url === '/v1/a/b/encrypt/main') return [200, { data: { ciphertext: seal(plaintext!, associated_data) } }]
    if (url === '/v1/a/b/decrypt/main') return [200, { data: { plaintext: unseal(ciphertext!, associated_data) } }]
    return [404, { errors: [] }]
  })
  const tokenFile = await writeKeys(`${await tempFolder(t)}/token`, 'jwt')
  return { state, options: { url, key: 'a/b/main', tokenFile, role: 'db', authPath: 'k8s' } }
}

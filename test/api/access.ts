/** What the tests of authentication share. */
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import type { CreateTableInput } from '@aws-sdk/client-dynamodb'
import { type Credentials, type OutgoingRequest, signRequest } from '../../server/gateway/signing/sign.ts'

export const SHOP = '111111111111'
export const BANK = '222222222222'

export function keyOf(name: string): Credentials {
  return { accessKeyId: name, secretAccessKey: `hush-${name}` }
}

export function policyOf(...statements: object[]): object {
  return {
    Version: '2012-10-17',
    Statement: statements.map(statement => ({ Effect: 'Allow', Action: '*', Resource: '*', ...statement })),
  }
}

/** Writes a file with the given keys, by name, and the role `worker`. They belong to SHOP unless they say otherwise. */
export async function writeCredentials(folder: string, keys: Record<string, object>): Promise<string> {
  const accessKeys = Object.entries(keys).map(([name, fields]) => ({ ...keyOf(name), account: SHOP, ...fields }))
  const trustPolicy = policyOf({ Resource: undefined, Principal: { AWS: SHOP } })
  const roles = [{ account: SHOP, name: 'worker', policy: policyOf({}), trustPolicy, serviceAccounts: ['shop/api'] }]
  const path = join(folder, 'credentials.json')
  await writeFile(path, JSON.stringify({ accessKeys, roles }))
  return path
}

export function tableOf(TableName: string, more?: Partial<CreateTableInput>): CreateTableInput {
  return {
    TableName,
    BillingMode: 'PAY_PER_REQUEST',
    AttributeDefinitions: [{ AttributeName: 'pk', AttributeType: 'S' }],
    KeySchema: [{ AttributeName: 'pk', KeyType: 'HASH' }],
    ...more,
  }
}

export async function signedFetch(
  user: string,
  request: OutgoingRequest,
  service = 'dynamodb',
): Promise<{ status: number; text: string }> {
  const headers = signRequest(request, { credentials: keyOf(user), region: 'us-east-1', service, now: Date.now() })
  const response = await fetch(request.url, { method: request.method, headers, body: request.body as string })
  return { status: response.status, text: await response.text() }
}

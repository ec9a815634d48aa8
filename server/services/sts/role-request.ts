/** Reads the parameters of AssumeRole and AssumeRoleWithWebIdentity. */

import { service } from '../../data/model/errors.ts'
import { checkExactValues } from '../../data/policy/exactness.ts'
import { parsePolicy } from '../../data/policy/parse.ts'
import { MAX_TAGS } from '../../gateway/access/identities.ts'
import { type Parameters, type TextRule, validationError } from './parameters.ts'

export type RoleRequest = {
  arn: string
  account: string
  name: string
  sessionName: string
  seconds: number
  policy: string | undefined
}

export const SESSION_NAME: TextRule = { min: 2, max: 64, pattern: '[\\w+=,.@-]*' }

/** Ignoring one of these would grant a session with fewer restrictions than the client asked for. */
const UNSUPPORTED = ['PolicyArns.member.1.arn', 'TransitiveTagKeys.member.1', 'SerialNumber']

export function checkSupported(parameters: Parameters): void {
  const name = UNSUPPORTED.find(name => parameters.get(name) !== undefined)
  if (name) throw validationError(`Tavola does not support the parameter ${name.split('.')[0]}.`)
}

export function readRoleRequest(parameters: Parameters): RoleRequest {
  const arn = parameters.required('RoleArn', { min: 20, max: 2048 })
  const sessionName = parameters.required('RoleSessionName', SESSION_NAME)
  const seconds = parameters.integer('DurationSeconds', 900, 43_200) ?? 3600
  const [, account, path] = /^arn:aws:iam::(\d{12}):role\/([!-~]+)$/.exec(arn) ?? []
  if (!account || !path) throw validationError(`${arn} is invalid`)
  return { arn, account, name: path.split('/').at(-1)!, sessionName, seconds, policy: readPolicy(parameters) }
}

function readPolicy(parameters: Parameters): string | undefined {
  const policy = parameters.optional('Policy', { min: 1, max: 2048 })
  if (policy === undefined) return undefined
  try {
    parsePolicy(policy, 'session')
    checkExactValues(policy)
    return policy
  } catch (error) {
    throw service('MalformedPolicyDocument', (error as Error).message)
  }
}

export function readTags(parameters: Parameters): Record<string, string> {
  const tags = new Map<string, [string, string]>()
  for (let i = 1; ; i++) {
    const key = parameters.optional(`Tags.member.${i}.Key`, { min: 1, max: 128 })
    if (key === undefined) return Object.fromEntries(tags.values())
    if (i > MAX_TAGS || tags.has(key.toLowerCase()))
      throw validationError(`A session may have at most ${MAX_TAGS} tags, whose keys must differ in more than case.`)
    tags.set(key.toLowerCase(), [key, parameters.required(`Tags.member.${i}.Value`, { min: 0, max: 256 })])
  }
}

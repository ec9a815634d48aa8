/** Stops the writes to a table with a statement in its resource policy, and allows them again. */
import { FatalError } from '../../../base/fatal-error.ts'
import { parseJson } from '../../../data/model/json.ts'
import { hasCode } from '../endpoint.ts'
import { readPolicy, whenReady } from '../table-settings.ts'
import type { Context, Side } from './context.ts'

type Policy = { Version?: string; Statement: { Sid?: string } | { Sid?: string }[] }

const DENIAL_SID = 'TavolaCopyDeniesWrites'
const WRITES = 'PutItem UpdateItem DeleteItem BatchWriteItem PartiQLInsert PartiQLUpdate PartiQLDelete'.split(' ')

/** Numbers keep their spelling, because conditions may compare it. */
function parsePolicy(document: string): Policy {
  const { rawJSON } = JSON as unknown as { rawJSON(text: string): unknown }
  return parseJson<Policy>(document, (_, value, context?: { source: string }) =>
    typeof value === 'number' ? rawJSON(context!.source) : value,
  )
}

/** Returns undefined if nothing else is left. */
export function withoutDenial(document: string): string | undefined {
  if (!document.includes(DENIAL_SID)) return document
  const policy = parsePolicy(document)
  const Statement = [policy.Statement].flat().filter(statement => statement.Sid !== DENIAL_SID)
  return Statement.length > 0 ? JSON.stringify({ ...policy, Statement }) : undefined
}

/** Resolves when a write has been denied. Errors: FatalError if the server does not enforce the policy. */
export async function denyWrites(context: Context, side: Side): Promise<void> {
  const Action = WRITES.map(name => `dynamodb:${name}`)
  const denial = { Sid: DENIAL_SID, Effect: 'Deny', Principal: '*', Action, Resource: side.table.TableArn }
  await changePolicy(side, document => {
    if (document?.includes(DENIAL_SID)) return document
    const policy = document === undefined ? { Version: '2012-10-17', Statement: [] } : parsePolicy(document)
    return JSON.stringify({ ...policy, Statement: [policy.Statement, denial].flat() })
  })
  if (await becomes(context, side, 'denied')) return
  throw new FatalError(
    `${side.endpoint.url} does not enforce the policy that denies writes to ${side.table.TableName}. ` +
      'Turn on its authentication, or stop the writers yourself and leave out --deny-writes.',
  )
}

/** It does nothing if the table has no such statement. */
export async function allowWrites(context: Context, side: Side): Promise<void> {
  if (!(await changePolicy(side, document => document && withoutDenial(document)))) return
  await becomes(context, side, 'allowed')
  context.say(`${side.table.TableName}: Writes at ${side.endpoint.url} are allowed again.`)
}

/** Resolves with whether the policy had to be changed. It never overwrites a concurrent change. */
async function changePolicy(side: Side, change: (document?: string) => string | undefined): Promise<boolean> {
  const { endpoint, table } = side
  for (let attempts = 0; ; attempts++) {
    const current = await readPolicy(endpoint, table)
    const Policy = change(current?.Policy)
    if (Policy === current?.Policy) return attempts > 0
    const input = { ResourceArn: table.TableArn, Policy, ExpectedRevisionId: current?.RevisionId ?? 'NO_POLICY' }
    try {
      await whenReady(() => endpoint.call(Policy === undefined ? 'DeleteResourcePolicy' : 'PutResourcePolicy', input))
      return true
    } catch (error) {
      if (!hasCode(error, 'PolicyNotFoundException') || attempts === 5) throw error
    }
  }
}

async function becomes(context: Context, side: Side, wanted: 'allowed' | 'denied'): Promise<boolean> {
  const { pollMs, policyMs } = context.timing
  for (let waited = 0; (await probe(side)) !== wanted; waited += pollMs) {
    if (waited >= policyMs) return false
    await context.pause(pollMs)
  }
  return true
}

/** Sends a write whose condition is never true. */
async function probe({ endpoint, table }: Side): Promise<'allowed' | 'denied'> {
  const types = new Map(table.AttributeDefinitions.map(each => [each.AttributeName, each.AttributeType]))
  const names = table.KeySchema.map(key => key.AttributeName)
  try {
    await endpoint.call('DeleteItem', {
      TableName: table.TableName,
      // This text is valid as a string, a number and base64.
      Key: Object.fromEntries(names.map(name => [name, { [types.get(name)!]: '1234' }])),
      ConditionExpression: 'attribute_exists(#key) AND attribute_not_exists(#key)',
      ExpressionAttributeNames: { '#key': names[0] },
    })
  } catch (error) {
    if (hasCode(error, 'AccessDeniedException')) return 'denied'
    if (!hasCode(error, 'ConditionalCheckFailedException')) throw error
  }
  return 'allowed'
}

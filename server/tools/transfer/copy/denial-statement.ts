/** The statement of a resource policy with which a switch stops the writes to its source. */
import { parseJson } from '../../../data/model/json.ts'

type Policy = { Version?: string; Statement: { Sid?: string } | { Sid?: string }[] }

const SID = 'TavolaCopyDeniesWrites'

export const ITEM_WRITES = [
  'PutItem',
  'UpdateItem',
  'DeleteItem',
  'BatchWriteItem',
  'PartiQLInsert',
  'PartiQLUpdate',
  'PartiQLDelete',
]
export const ALL_WRITES = [...ITEM_WRITES, 'BulkPutItems']

/**
 * AWS replicates global tables with a service-linked role, or across accounts with a service principal. Both are exempt,
 * because a region that denies them for 20 hours leaves its global table for good.
 */
export function withDenial(document: string | undefined, tableArn: string, actions: string[]): string {
  const denial = {
    Sid: SID,
    Effect: 'Deny',
    Principal: '*',
    Action: actions.map(name => `dynamodb:${name}`),
    Resource: tableArn,
    Condition: {
      ArnNotLike: { 'aws:PrincipalArn': `arn:${tableArn.split(':')[1]}:iam::*:role/aws-service-role/*` },
      BoolIfExists: { 'aws:PrincipalIsAWSService': 'false' },
    },
  }
  const policy = document === undefined ? { Version: '2012-10-17', Statement: [] } : parsePolicy(document)
  return JSON.stringify({ ...policy, Statement: [policy.Statement, denial].flat() })
}

export function hasDenial(document: string): boolean {
  return document.includes(SID) && [parsePolicy(document).Statement].flat().some(({ Sid }) => Sid === SID)
}

/** Returns undefined if nothing else is left. */
export function withoutDenial(document: string): string | undefined {
  if (!hasDenial(document)) return document
  const policy = parsePolicy(document)
  const Statement = [policy.Statement].flat().filter(({ Sid }) => Sid !== SID)
  return Statement.length > 0 ? JSON.stringify({ ...policy, Statement }) : undefined
}

/** Numbers keep their spelling, because conditions may compare it. */
function parsePolicy(document: string): Policy {
  const { rawJSON } = JSON as unknown as { rawJSON(text: string): unknown }
  return parseJson<Policy>(document, (_, value, context?: { source: string }) =>
    typeof value === 'number' ? rawJSON(context!.source) : value,
  )
}

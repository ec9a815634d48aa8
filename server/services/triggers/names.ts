/** The ARNs that triggers show. Pure. */
import { parseTarget } from './targets.ts'

export type Place = { account: string; region: string }

export function streamArnOf({ account, region }: Place, { table, label }: { table: string; label: string }): string {
  return `arn:aws:dynamodb:${region}:${account}:table/${table}/stream/${label}`
}

export function mappingArnOf({ account, region }: Place, id: string): string {
  return `arn:aws:lambda:${region}:${account}:event-source-mapping:${id}`
}

/** Returns undefined for any text but the ARN of an event source mapping. */
export function parseMappingArn(arn: string): (Place & { id: string }) | undefined {
  const [, region, account, id] = /^arn:aws:lambda:([^:]+):(\d{12}):event-source-mapping:([\w-]+)$/.exec(arn) ?? []
  return id === undefined ? undefined : { region: region!, account: account!, id }
}

/** A target that is not a Lambda function is shown unchanged. */
export function functionArnOf({ account, region }: Place, functionName: string): string {
  const target = parseTarget(functionName)
  if (target?.kind !== 'lambda') return functionName
  const qualifier = target.qualifier === undefined ? '' : `:${target.qualifier}`
  return `arn:aws:lambda:${region}:${account}:function:${target.name}${qualifier}`
}

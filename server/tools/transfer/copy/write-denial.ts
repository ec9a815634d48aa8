/**
 * Stops the writes to a table with a statement in its resource policy, and allows them again.
 *
 * On AWS, both reading and enforcing a policy lag behind its change. So the way back is saved before the change, and it
 * is forgotten only when the statement is known to be gone and a write has been allowed.
 */
import { FatalError } from '../../../base/fatal-error.ts'
import { awsAddressOf } from '../address.ts'
import { ApiError, type CallOptions, type EndpointOptions, hasCode } from '../endpoint.ts'
import type { Side } from '../item-reader.ts'
import { readPolicy, whenReady } from '../table-settings.ts'
import type { Context } from './context.ts'
import { ALL_WRITES, hasDenial, ITEM_WRITES, withDenial, withoutDenial } from './denial-statement.ts'
import type { CopyState, Denial } from './state.ts'

const NO_DENIAL = { hasDenial: false, denial: undefined }

/** Resolves when a write has been denied. Errors: FatalError, after which the statement may exist. */
export async function denyWrites(context: Context, side: Side, state: CopyState): Promise<void> {
  const { endpoint, table } = side
  const name = `${table.TableName} at ${endpoint.url}`
  if (!state.record.hasDenial && (await probe(side)) === 'denied')
    throw new FatalError(
      `DeleteItem on ${name} is already denied, so the effect of --deny-writes cannot be checked. Allow it for these ` +
        'credentials, or stop the writers yourself and leave out --deny-writes.',
    )
  await addStatement(context, side, state)
  if (await inTime(context, `writes to ${name} are denied`, async () => (await probe(side)) === 'denied')) return
  throw new FatalError(
    `${endpoint.url} does not enforce the policy that denies writes to ${table.TableName}. ` +
      'Turn on its authentication, or stop the writers yourself and leave out --deny-writes.',
  )
}

async function addStatement(context: Context, side: Side, state: CopyState): Promise<void> {
  const { TableName, TableArn = '' } = side.table
  let mayExist = state.record.hasDenial === true
  let told: string | undefined
  const how = { onUnknownOutcome: () => (mayExist = true) }
  const attempt = async () => {
    const current = await readPolicy(side.endpoint, side.table)
    const policy = current && withoutDenial(current.Policy)
    state.update({ hasDenial: true, denial: { policy } })
    state.sync()
    const command = await commandToAllow(context.options.from, side, { policy })
    if (command !== told) context.say(`If this command is killed, allow the writes to ${TableName} with:\n  ${command}`)
    told = command
    const put = (actions: string[]) => setPolicy(side, withDenial(policy, TableArn, actions), current?.RevisionId, how)
    // A server without bulk puts may refuse their action.
    const result = await put(ALL_WRITES).catch(error => {
      if (!hasCode(error, 'ValidationException')) throw error
      return put(ITEM_WRITES)
    })
    if (result) state.update({ denial: { policy, revision: result.RevisionId } })
    return result !== undefined
  }
  try {
    if (!(await inTime(context, `the policy of ${TableName} can be changed`, attempt)))
      throw new FatalError(`The resource policy of ${TableName} keeps changing. Run the command again.`)
  } catch (error) {
    if (error instanceof ApiError && !mayExist) state.update(NO_DENIAL)
    throw error
  }
}

/** Removes a statement that this copy has added. Resolves with false if writes are still denied. Errors: FatalError. */
export async function allowWrites(context: Context, side: Side, state: CopyState): Promise<boolean> {
  if (!state.record.hasDenial) return true
  const { TableName } = side.table
  const remove = async (denial: Denial | undefined) =>
    denial?.revision !== undefined && (await setPolicy(side, denial.policy, denial.revision)) !== undefined
  // If no read shows the statement in all this time, it was never stored, or somebody else has removed it.
  const isRemoved =
    (await remove(state.record.denial)) ||
    (await inTime(context, `the policy of ${TableName} is up to date`, async () => remove(await readDenial(side))))
  if (!isRemoved && (await readDenial(side))) return false
  if (!(await inTime(context, `writes to ${TableName} are allowed`, async () => (await probe(side)) === 'allowed')))
    return false
  context.say(`${TableName}: Writes at ${side.endpoint.url} are allowed again.`)
  if (state.isOpen) state.update(NO_DENIAL)
  return true
}

export async function readDenial({ endpoint, table }: Side): Promise<Denial | undefined> {
  const current = await readPolicy(endpoint, table)
  if (!current || !hasDenial(current.Policy)) return undefined
  return { policy: withoutDenial(current.Policy), revision: current.RevisionId }
}

/** Returns a command of the AWS CLI, which needs neither the target nor the progress files. */
export async function commandToAllow(from: EndpointOptions, { table }: Side, denial: Denial): Promise<string> {
  const options = {
    'endpoint-url': from.url,
    region: (await awsAddressOf(from.url))?.Region ?? from.region,
    profile: from.profile,
    'ca-bundle': from.ca,
    'resource-arn': table.TableArn,
    'expected-revision-id': denial.revision,
    policy: denial.policy,
  }
  const quoted = (word: string) => (/^[\w:/.-]+$/.test(word) ? word : `'${word.replaceAll("'", "'\\''")}'`)
  const flags = Object.entries(options).flatMap(([name, value]) => (value ? `--${name} ${quoted(value)}` : []))
  return `aws dynamodb ${denial.policy === undefined ? 'delete' : 'put'}-resource-policy ${flags.join(' ')}`
}

/** Resolves with undefined if the policy has another revision, so a concurrent change is never overwritten. */
async function setPolicy(
  { endpoint, table }: Side,
  Policy: string | undefined,
  ExpectedRevisionId = 'NO_POLICY',
  how?: CallOptions,
): Promise<{ RevisionId?: string } | undefined> {
  const operation = Policy === undefined ? 'DeleteResourcePolicy' : 'PutResourcePolicy'
  const input = { ResourceArn: table.TableArn, Policy, ExpectedRevisionId }
  try {
    return await whenReady(() => endpoint.call(operation, input, how))
  } catch (error) {
    if (!hasCode(error, 'PolicyNotFoundException')) throw error
    return undefined
  }
}

/** Resolves with whether `attempt` has succeeded within the time that a policy needs to take effect. */
function inTime(context: Context, goal: string, attempt: () => Promise<boolean>): Promise<boolean> {
  const { pollMs, policyMs } = context.timing
  const repeat = async () => {
    for (let waited = 0; !(await attempt()); waited += pollMs) {
      if (waited >= policyMs) return false
      await context.pause(pollMs)
    }
    return true
  }
  return context.waitUntil(goal, repeat())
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

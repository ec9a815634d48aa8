/** Defines `tavola revert`. Its own options have no environment variables, because they replace and delete items. */
import { createInterface } from 'node:readline'
import { type Command, InvalidArgumentError } from 'commander'
import { FatalError } from '../../../base/fatal-error.ts'
import type { Item } from '../../../data/model/item.ts'
import { parseJson } from '../../../data/model/json.ts'
import { addOptions, flagOnly, group } from '../options/declaration.ts'
import { integer } from '../options/parsers.ts'
import { endpointOf, endpointOptions, type Run } from './definition.ts'

const EVENTS = ['INSERT', 'MODIFY', 'REMOVE']

export function defineRevert(command: Command): Run {
  command
    .description('Puts back every item that changed in a period, while the table serves. It first shows a preview.')
    .usage('<table> --from <time> --to <time> [options]')
    .argument('<table>', 'name of a table with point-in-time recovery')
  const read = addOptions(command, [
    flagOnly('--from <time>', 'start, such as "14:02 UTC" or "20 minutes ago"').makeOptionMandatory(),
    flagOnly('--to <time>', 'end, which is not included, or now').makeOptionMandatory(),
    flagOnly('--on-conflict <rule>', 'rule for items that were written later', ['skip', 'merge', 'overwrite']).default(
      'skip',
    ),
    flagOnly('--dry-run', 'show the preview and change nothing'),
    flagOnly('--yes', 'revert without asking'),
    flagOnly('--write-capacity <n>', 'most write capacity units per second', integer(1, 100_000_000)),
    ...group('Selection:', [
      flagOnly('--only <changes>', 'kinds of changes: insert, modify, remove', events),
      flagOnly('--filter <expression>', 'condition on the changed or deleted item'),
      flagOnly(
        '--names <json>',
        'attribute names of the filter, such as {"#s":"status"}',
        jsonObject<Record<string, string>>,
      ),
      flagOnly('--values <json>', 'values of the filter, such as {":s":{"S":"void"}}', jsonObject<Item>),
    ]),
    ...endpointOptions(),
  ])
  return async environment => {
    const { connect } = await import('../../../tools/transfer/endpoint.ts')
    const { Progress } = await import('../../../tools/transfer/progress.ts')
    const { revert } = await import('../../../tools/undo/revert.ts')
    const options = read()
    const request = {
      TableName: command.args[0]!,
      EventNames: options.only,
      FilterExpression: options.filter,
      ExpressionAttributeNames: options.names,
      ExpressionAttributeValues: options.values,
      OnConflict: options.onConflict.toUpperCase(),
      MaxWriteRequestUnits: options.writeCapacity,
    }
    const progress = new Progress(process.stdout)
    const interrupt = onInterrupt(() => progress.say('Cancelling. A second Ctrl-C ends the command without waiting.'))
    const confirm = async () => (options.yes ? undefined : progress.whileAsking(() => ask(interrupt)))
    const endpoint = connect({ ...endpointOf(options, environment), onRetry: progress.onRetry })
    try {
      const { from, to, dryRun: isDryRun } = options
      return (await revert(endpoint, request, { from, to, isDryRun, progress, confirm, interrupt })) ? 0 : 1
    } finally {
      progress.close()
    }
  }
}

/** Under npm a Ctrl-C arrives twice, so the handler stays for a moment. A later one has its usual effect. */
function onInterrupt(notify: () => void): AbortSignal {
  const interrupt = new AbortController()
  const cancel = () => {
    if (!interrupt.signal.aborted) notify()
    interrupt.abort(new FatalError('Nothing was changed.'))
    setTimeout(() => process.off('SIGINT', cancel), 500).unref()
  }
  process.on('SIGINT', cancel)
  return interrupt.signal
}

async function ask(signal: AbortSignal): Promise<void> {
  signal.throwIfAborted()
  console.error('Type "revert" and press Enter to change the table.')
  for await (const line of createInterface({ input: process.stdin, signal })) {
    process.stdin.destroy()
    if (line.trim() === 'revert') return
    throw new FatalError('Nothing was changed.')
  }
  signal.throwIfAborted()
  throw new FatalError('The input ended, so nothing was changed. In a script, add --yes.')
}

function events(text: string, earlier: string[] = []): string[] {
  const names = text.split(',').map(name => name.trim().toUpperCase())
  if (names.every(name => EVENTS.includes(name))) return [...new Set([...earlier, ...names])]
  throw new InvalidArgumentError('It must be a list of insert, modify and remove.')
}

function jsonObject<T>(text: string): T {
  try {
    return parseJson<T>(text)
  } catch (error) {
    throw new InvalidArgumentError(`It must be JSON: ${(error as Error).message}`)
  }
}

/** Defines the command `undelete`. */
import { type Command, InvalidArgumentError } from 'commander'
import { addOptions, flagOnly } from '../options/declaration.ts'
import { endpointOf, endpointOptions, type Run } from './definition.ts'

export function defineUndelete(command: Command): Run {
  command
    .description('Brings a deleted table back from its final backup, under its name and with its settings.')
    .argument('<table>', 'name of the deleted table', tableName)
  const read = addOptions(command, [
    ...endpointOptions(),
    flagOnly('--time <time>', 'restore the items of this time instead of the last ones'),
    flagOnly('--backup <arn>', 'final backup to use, if several deleted tables had this name'),
  ])
  return async environment => {
    const { connect } = await import('../../../tools/transfer/endpoint.ts')
    const { undelete } = await import('../../../tools/undo/undelete.ts')
    const { time, backup } = read()
    return undelete(connect(endpointOf(read(), environment)), { table: command.args[0]!, time, backup }, console.log)
  }
}

function tableName(text: string): string {
  if (/^[\w.-]{3,255}$/.test(text)) return text
  throw new InvalidArgumentError('It must be the name of a table.')
}

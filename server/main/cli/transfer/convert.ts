/** Defines the command `convert`. */
import { InvalidArgumentError } from 'commander'
import { type EndpointFlags, endpointOf, endpointOptions, type TransferCommand } from './definition.ts'

type Value = [name: string, value: string]
type Options = EndpointFlags & { create?: boolean; set?: Value[] }

export const convertCommand: TransferCommand<Options> = {
  name: 'convert',
  define(command) {
    command
      .description('Prints the tables of a CloudFormation, CDK, SAM or Serverless template as Table resources.')
      .argument('<template>', 'JSON or YAML file')
      .option('--set <name=value>', 'value of a parameter or of another name in the template; repeatable', addValue)
      .option('--create', 'create the tables at --api instead of printing them')
    endpointOptions(command).hook('preAction', () => {
      if (command.getOptionValueSource('api') === 'cli' && !command.opts().create)
        command.error('error: --api has no effect without --create')
    })
  },
  async run(invocation) {
    const { region, create, set: values = [] } = invocation.options
    const { convert } = await import('../../transfer/templates/convert.ts')
    const { connect } = await import('../../transfer/endpoint.ts')
    return convert(
      invocation.args[0] as string,
      { region, values },
      create ? connect(endpointOf(invocation)) : undefined,
    )
  },
}

function addValue(text: string, earlier: Value[] = []): Value[] {
  const end = text.indexOf('=')
  if (end < 1) throw new InvalidArgumentError('It must be NAME=VALUE.')
  return [...earlier, [text.slice(0, end), text.slice(end + 1)]]
}

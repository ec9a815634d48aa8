/**
 * Refuses a command that would call its default address although the variables of the AWS SDKs name another one. Either
 * could be the wrong server, and following the variable could send a script for a laptop to production.
 */
import type { Command } from 'commander'

/** The SDKs take the first of these that is set. */
const VARIABLES = ['AWS_ENDPOINT_URL_DYNAMODB', 'AWS_ENDPOINT_URL']

/** Call this when the command has read all of its options, including those of a file. */
export function refuseAmbiguousEndpoint(command: Command, variables: NodeJS.ProcessEnv): void {
  const name = VARIABLES.find(each => variables[each])
  if (name === undefined || !callsDefault(command)) return
  const named = variables[name]!
  const called: string = command.getOptionValue('api')
  if (addressOf(named) === addressOf(called)) return
  command.error(`error: ${name} differs from the default address. Choose one with --api ${named} or --api ${called}`)
}

function callsDefault(command: Command): boolean {
  const { etcd, create } = command.opts<{ etcd?: string[]; create?: boolean }>()
  const callsApi = command.name() === 'convert' ? create === true : etcd === undefined
  return callsApi && command.getOptionValueSource('api') === 'default'
}

function addressOf(text: string): string | undefined {
  const url = URL.parse(text)
  if (url?.hostname === 'localhost') url.hostname = '127.0.0.1'
  return url?.href
}

/** What the commands that move data have in common. They use only the public API of an endpoint, and need no etcd. */
import type { Command } from 'commander'
import type { Credentials } from '../../../gateway/signing/sign.ts'
import type { EndpointOptions } from '../../transfer/endpoint.ts'
import { apiOptions, option, region } from '../options/options.ts'

export type Invocation<Options> = {
  /** The values of the command's arguments. A variadic argument is an array. */
  args: unknown[]
  options: Options
  /** The key in the environment, or one that an open server accepts. */
  credentials: Credentials
}

export type TransferCommand<Options = never> = {
  name: string
  /** Adds the description, the arguments and the options. */
  define(command: Command): void
  /** Imports its code with `import()`, so that no other command loads it. It may resolve with an exit code. */
  run(invocation: Invocation<Options>): Promise<number | undefined> | Promise<void>
}

export type EndpointFlags = { api: string; apiCa?: string; region: string; profile?: string }

/** Adds the options of a command that works with one endpoint. */
export function endpointOptions(command: Command): Command {
  return apiOptions(command)
    .addOption(
      option('--region <region>', 'region of the server, unless it is AWS').argParser(region).default('us-east-1'),
    )
    .option('--profile <name>', 'AWS profile with the credentials, instead of those in the environment')
}

export function endpointOf({ options, credentials }: Invocation<EndpointFlags>): EndpointOptions {
  return { url: options.api, ca: options.apiCa, region: options.region, profile: options.profile, credentials }
}

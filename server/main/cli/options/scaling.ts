/** The options of auto scaling and usage, and the command `tavola usage`. */
import { type Command, Option } from 'commander'
import type { Credentials } from '../../../gateway/signing/sign.ts'
import type { UsageQuery } from '../../../services/usage/query.ts'
import type { ClusterOptions } from '../../adapters/cluster-adapters.ts'
import type { ApiOptions } from '../tools/api-client.ts'
import { apiOptions, clusterOptions, commonOptions, integer, option } from './options.ts'

export type UsageConfig = ApiOptions &
  Omit<ClusterOptions, 'etcd'> &
  Partial<UsageQuery> & {
    role: 'usage'
    logLevel: string
    etcd?: string[]
    format: 'csv' | 'json'
    credentials: Credentials
  }

export function scalingOptions(command: Command): Command {
  return command
    .addOption(
      option('--scaling-period-seconds <n>', 'length of a measurement for table auto scaling; the same on all servers')
        .argParser(integer(1, 300))
        .default(60),
    )
    .addOption(
      option('--usage-months <n>', 'months of usage that are kept; 0 keeps none')
        .argParser(integer(0, 120))
        .default(13),
    )
}

/** The filters have no environment variables, because TAVOLA_NAMESPACE means something else in the operator's pod. */
export function usageCommand(program: Command): Command {
  const command = program
    .command('usage')
    .description('Prints the usage of tables for billing. It reads etcd if --etcd is given, and otherwise asks --api.')
    .addOption(new Option('--period <period>', 'time that one row covers').choices(['day', 'month']).default('day'))
    .addOption(new Option('--by <owner>', 'what one row covers').choices(['table', 'namespace']).default('table'))
    .option('--from <date>', 'first day or month in UTC, such as 2027-01-15 or 2027-01; by default the month of --to')
    .option('--to <date>', 'last day or month; by default today')
    .option('--namespace <name>', 'only tables of this Kubernetes namespace')
    .addOption(new Option('--format <format>', 'output format').choices(['csv', 'json']).default('csv'))
  return commonOptions(clusterOptions(apiOptions(command)))
}

/** A server without authentication accepts the defaults. */
export function awsCredentials(variables: NodeJS.ProcessEnv): Credentials {
  const { AWS_ACCESS_KEY_ID = 'local', AWS_SECRET_ACCESS_KEY = 'local', AWS_SESSION_TOKEN } = variables
  return { accessKeyId: AWS_ACCESS_KEY_ID, secretAccessKey: AWS_SECRET_ACCESS_KEY, sessionToken: AWS_SESSION_TOKEN }
}

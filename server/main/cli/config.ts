/** Reads the settings from the command line, the environment and a file. options/ declares each of them. */

import { readFileSync } from 'node:fs'
import { findPackageJSON } from 'node:module'
import { Command } from 'commander'
import { exemptInternalHosts } from '../../base/network/proxy.ts'
import type { Credentials } from '../../gateway/signing/sign.ts'
import {
  type AdminConfig,
  addAdminCommands,
  type RecoverConfig,
  type RemoveNatsConfig,
  type UsageConfig,
} from './admin-commands.ts'
import { refuseAmbiguousEndpoint } from './default-endpoint.ts'
import { arrangeHelp, checkCommandName } from './help.ts'
import { translateLocalFlags } from './local-flags.ts'
import {
  API_PORT,
  defineEmbedded,
  defineOperator,
  defineServer,
  defineStorage,
  type Environment,
  type NodeConfig,
} from './node-commands.ts'
import { addTransferCommands, type TransferConfig } from './transfer/commands.ts'

export type Config = NodeConfig | AdminConfig | UsageConfig | RecoverConfig | RemoveNatsConfig | TransferConfig

/** Prints and exits on `--help`, `--version` and misuse. */
export function readConfig(argv: string[]): Config {
  let config: Config | undefined
  forgetServices(process.env)
  exemptInternalHosts()
  const program = createProgram(parsed => (config = parsed))
  checkCommandName(program, argv[2])
  program.parse(translateLocalFlags(program, argv.slice(2)), { from: 'user' })
  return config!
}

/** Defines the commands. Parsing a command line calls `accept` with its settings. */
export function createProgram(accept: (config: Config) => void): Command {
  const { version } = JSON.parse(readFileSync(findPackageJSON(import.meta.url)!, 'utf8')) as { version: string }
  const program = new Command('tavola')
    .description('Without a command, Tavola serves the DynamoDB API from a local data folder.')
    .version(version, '-v, --version')
    .enablePositionalOptions()
  const environment: Environment = {
    traces: wantsTraces(process.env),
    s3Endpoint: own => defaultS3Endpoint(process.env, own),
  }
  const add = (command: Command, define: (command: Command, environment: Environment) => () => NodeConfig) => {
    const read = define(command, environment)
    command.action(() => accept(read()))
  }
  add(program, defineEmbedded)
  add(program.command('server'), defineServer)
  add(program.command('storage'), defineStorage)
  add(program.command('operator'), defineOperator)
  addAdminCommands(program, version, awsCredentials(process.env), accept)
  addTransferCommands(program, { credentials: awsCredentials(process.env), proxyEnv: process.env }, accept)
  // An action only reads the settings, so this check precedes the command's first request.
  program.hook('postAction', (_, command) => refuseAmbiguousEndpoint(command, process.env))
  program.usage('[command] [options]')
  arrangeHelp(program)
  return program
}

/** A server without authentication accepts the defaults. */
function awsCredentials(variables: NodeJS.ProcessEnv): Credentials {
  const { AWS_ACCESS_KEY_ID = 'local', AWS_SECRET_ACCESS_KEY = 'local', AWS_SESSION_TOKEN } = variables
  return { accessKeyId: AWS_ACCESS_KEY_ID, secretAccessKey: AWS_SECRET_ACCESS_KEY, sessionToken: AWS_SESSION_TOKEN }
}

/** AWS_ENDPOINT_URL applies to all services. If it has one of Tavola's ports, it is meant for DynamoDB clients. */
function defaultS3Endpoint(
  variables: NodeJS.ProcessEnv,
  own: { port?: number; httpsPort?: number },
): string | undefined {
  const { AWS_ENDPOINT_URL_S3, AWS_ENDPOINT_URL = '' } = variables
  if (AWS_ENDPOINT_URL_S3) return AWS_ENDPOINT_URL_S3
  const url = URL.parse(AWS_ENDPOINT_URL)
  if (!url) return undefined
  const port = Number(url.port || (url.protocol === 'https:' ? 443 : 80))
  return [API_PORT, own.port, own.httpsPort].includes(port) ? undefined : AWS_ENDPOINT_URL
}

/** Tracing is on if one of OpenTelemetry's variables selects an exporter and none disables it. */
function wantsTraces(variables: NodeJS.ProcessEnv): boolean {
  const { OTEL_SDK_DISABLED, OTEL_TRACES_EXPORTER } = variables
  if (OTEL_SDK_DISABLED?.trim().toLowerCase() === 'true' || OTEL_TRACES_EXPORTER?.trim() === 'none') return false
  const { OTEL_EXPORTER_OTLP_ENDPOINT, OTEL_EXPORTER_OTLP_TRACES_ENDPOINT } = variables
  return [OTEL_TRACES_EXPORTER, OTEL_EXPORTER_OTLP_ENDPOINT, OTEL_EXPORTER_OTLP_TRACES_ENDPOINT].some(Boolean)
}

/** For a Service named `tavola`, Kubernetes sets `TAVOLA_PORT=tcp://10.96.0.7:8000`. That is not meant as an option. */
function forgetServices(variables: NodeJS.ProcessEnv): void {
  for (const name of ['TAVOLA_PORT', 'TAVOLA_RPC_PORT']) if (variables[name]?.includes('://')) delete variables[name]
}

/** Defines the commands that inspect or change a cluster. admin.ts and usage.ts run them. */
import type { Command } from 'commander'
import type { Credentials } from '../../gateway/signing/sign.ts'
import type { ToolName } from '../../tools/admin/run.ts'
import { flagOnly, option } from './options/declaration.ts'
import { encryptionOptions } from './options/features.ts'
import {
  apiOptions,
  backupStoreOption,
  clusterOptions,
  commonOptions,
  etcdOption,
  natsStoreOption,
  objectStoreOptions,
  regionOption,
} from './options/options.ts'
import { isoTime, natsUrls, store, uuid, words } from './options/parsers.ts'
import { addSettings } from './options/settings.ts'

/** Without --etcd, a command calls the API with `credentials`. */
type ConfigOf<Define extends (command: Command, version: string) => () => object> = ReturnType<ReturnType<Define>> & {
  credentials: Credentials
}

export type InspectConfig =
  | ConfigOf<typeof defineStatus>
  | ConfigOf<typeof defineRemoveReplica>
  | ConfigOf<ReturnType<typeof defineTool>>
export type DrainConfig = ConfigOf<typeof defineDrain>
export type AdminConfig = InspectConfig | DrainConfig | ConfigOf<typeof defineUndrain>
export type UsageConfig = ConfigOf<typeof defineUsage>
export type RecoverConfig = ConfigOf<typeof defineRecover>
export type RemoveNatsConfig = ConfigOf<typeof defineRemoveNats>

const SOURCES =
  'It calls --api with the key in AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY. With --etcd, it needs no key.'
const ENCRYPTED = 'An encrypted installation then needs the --encryption options of the API servers.'

const COMMANDS = {
  status: defineStatus,
  drain: defineDrain,
  undrain: defineUndrain,
  'remove-nats': defineRemoveNats,
  recover: defineRecover,
  'remove-replica': defineRemoveReplica,
  top: defineTool(
    'top',
    "Shows who uses an account's capacity, and its most expensive and slowest requests. An administrator also sees the largest tables, hottest keys and busiest accounts.",
  ),
  sql: defineTool('sql', 'Runs PartiQL statements from the standard input, one per line.'),
  support: defineTool('support', 'Prints diagnostics for a bug report as JSON, without items or secrets.'),
  usage: defineUsage,
}

export function addAdminCommands(
  program: Command,
  version: string,
  credentials: Credentials,
  accept: (config: AdminConfig | UsageConfig | RecoverConfig | RemoveNatsConfig) => void,
): void {
  for (const [name, define] of Object.entries(COMMANDS)) {
    const command = program.command(name)
    const read = define(command, version)
    command.action(() => accept({ ...read(), credentials }))
  }
}

const connectionOptions = () => [...clusterOptions(), ...commonOptions()]
const adminOptions = () => [etcdOption(), ...connectionOptions(), regionOption()]

function defineStatus(command: Command) {
  command.description(`Shows the state of the cluster, its problems and the repairs in progress. ${SOURCES}`)
  const json = flagOnly('--json', 'print JSON').default(false)
  const partitions = flagOnly('--partitions', 'also list every partition and background job').default(false)
  const read = addSettings(command, [...apiOptions(), json, partitions, ...adminOptions()])
  return () => ({ ...read(), role: 'status' as const })
}

function defineDrain(command: Command) {
  command.description('Moves all replicas off a storage node.').argument('<node>', 'name of the storage node')
  const wait = flagOnly('--wait', 'wait until the node holds no replicas').default(false)
  const read = addSettings(command, [wait, etcdOption(), ...connectionOptions()], ['etcd'])
  return () => ({ ...read(), role: 'drain' as const, target: command.args[0]! })
}

function defineUndrain(command: Command) {
  command.description('Lets a drained storage node hold replicas again.').argument('<node>', 'name of the storage node')
  const read = addSettings(command, [etcdOption(), ...connectionOptions()], ['etcd'])
  return () => ({ ...read(), role: 'undrain' as const, target: command.args[0]! })
}

function defineRemoveNats(command: Command) {
  command
    .description(
      'Moves all streams off added NATS servers, and removes those from JetStream. They may then be stopped.',
    )
    .argument('<servers...>', 'names of the NATS servers')
  const nats = option('--nats <urls>', 'comma-separated URLs of all NATS servers', natsUrls)
  const remover = [
    option('--remover-password-file <file>', 'file with the password of the NATS user tavola-remover'),
    option('--remover-cert <file>', 'PEM file with the certificate that NATS maps to the user tavola-remover'),
    option('--remover-key <file>', 'PEM file with the key of --remover-cert'),
  ]
  const read = addSettings(command, [nats, natsStoreOption(), ...remover, ...connectionOptions()], ['nats'])
  return () => ({ ...read(), role: 'remove-nats' as const, names: command.args })
}

function defineRecover(command: Command) {
  command.description('Finds out what a disaster has destroyed, and prints or carries out a plan to recover.')
  const own = [
    flagOnly('--yes', 'carry out the plan; otherwise nothing is changed').default(false),
    flagOnly('--without <nodes>', 'comma-separated storage nodes that are gone for good', words),
    flagOnly(
      '--time <time>',
      'time to which tables in the backup store are restored, such as 2027-01-15T09:30:00Z',
      isoTime,
    ),
    flagOnly('--from-store <url>', 'restore from the backup store of another installation, and only read it', store),
    flagOnly('--from-installation <id>', 'installation to recover, if there are several', uuid),
    flagOnly('--start-empty', 'do without the tables that another installation has left in the backup store'),
  ]
  const declared = [...own, ...adminOptions(), backupStoreOption(), ...objectStoreOptions(), ...encryptionOptions()]
  const read = addSettings(command, declared, ['etcd'])
  return () => ({ ...read(), role: 'recover' as const })
}

function defineRemoveReplica(command: Command) {
  command
    .description(
      `Removes a region that is lost for good from global tables. Run it in one of the other regions. ${SOURCES} ${ENCRYPTED}`,
    )
    .argument('<region>', 'the lost region')
    .argument('[tables...]', 'names of tables, as tavola status shows them')
  const read = addSettings(command, [
    flagOnly('--all', 'choose all global tables that include the region').default(false),
    flagOnly('--yes', 'remove the region from them; otherwise nothing is changed').default(false),
    flagOnly('--account <id>', 'only tables of this account'),
    flagOnly('--namespace <name>', 'only tables of the account of this Kubernetes namespace'),
    ...apiOptions(),
    ...adminOptions(),
    ...encryptionOptions(),
  ])
  return () => {
    const options = read()
    const [lostRegion, ...tables] = command.args
    if (options.all === tables.length > 0) command.error('error: give either the names of tables or --all')
    return { ...options, role: 'remove-replica' as const, lostRegion: lostRegion!, tables }
  }
}

function defineTool(tool: ToolName, description: string) {
  return (command: Command, version: string) => {
    const owner = [
      flagOnly('--account <id>', "account whose tables are used, instead of the key's account"),
      flagOnly('--namespace <name>', 'use the account of this Kubernetes namespace'),
    ]
    const table = flagOnly('--table <name>', 'show only the callers of this table')
    const own = [...(tool === 'support' ? [] : owner), ...(tool === 'top' ? [table] : [])]
    command.description(`${description} ${SOURCES} ${ENCRYPTED}`)
    const declared = [...apiOptions(), ...own, ...adminOptions(), ...encryptionOptions()]
    const read = addSettings(command, declared)
    return () => ({ ...read(), role: 'tool' as const, tool, version })
  }
}

/** The filters have no environment variables, because TAVOLA_NAMESPACE means something else in the operator's pod. */
function defineUsage(command: Command) {
  command.description(`Prints the usage of tables for billing. ${SOURCES}`)
  const read = addSettings(command, [
    flagOnly('--period <period>', 'time that one row covers', ['day', 'month']).default('day'),
    flagOnly('--by <owner>', 'what one row covers', ['table', 'namespace']).default('table'),
    flagOnly('--from <date>', 'first day or month in UTC, such as 2027-01-15 or 2027-01; by default the month of --to'),
    flagOnly('--to <date>', 'last day or month; by default today'),
    flagOnly('--namespace <name>', 'only tables of this Kubernetes namespace'),
    flagOnly('--format <format>', 'output format', ['csv', 'json']).default('csv'),
    ...apiOptions(),
    ...adminOptions(),
  ])
  return () => ({ ...read(), role: 'usage' as const })
}

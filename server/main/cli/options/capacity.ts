/** The options for capacity enforcement, quotas and the fair queue. */
import type { Command } from 'commander'
import { flag, integer, option } from './options.ts'

/** Each entry has the flags, the description and what applies without the option. */
const SWITCHES = [
  ['--enforce-capacity [yes]', 'throttle requests that exceed the capacity of their table, as DynamoDB does', 'no'],
  ['--fair-queue [yes]', 'share an overloaded server between tables and refuse the excess', 'as --enforce-capacity'],
  ['--simulate-throttling [yes]', 'throttle tables as their tag tavola:throttle asks, to test retries', 'no'],
] as const

const ACCOUNT_UNITS = '80000 provisioned units with --enforce-capacity'

const NUMBERS = [
  ['--burst-seconds <n>', 'seconds of unused provisioned capacity that a table keeps for bursts', '300'],
  ['--quota-tables <n>', 'tables per account', 'no limit'],
  ['--quota-bytes <n>', 'bytes of items and index entries per account', 'no limit'],
  ['--quota-read-units <n>', 'read units per second and account', ACCOUNT_UNITS],
  ['--quota-write-units <n>', 'write units per second and account', ACCOUNT_UNITS],
  ['--quota-table-units <n>', 'read units, and write units, per second for each table and global index', '40000'],
] as const

export function capacityOptions(command: Command): void {
  for (const [flags, description, fallback] of SWITCHES)
    command.addOption(option(flags, description).argParser(flag).default(undefined, fallback))
  for (const [flags, description, fallback] of NUMBERS) {
    const parser = integer(flags.startsWith('--quota') ? 0 : 1, Number.MAX_SAFE_INTEGER)
    command.addOption(option(flags, description).argParser(parser).default(undefined, fallback))
  }
}

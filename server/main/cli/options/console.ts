/** The options of the web console, and its address. */
import type { Command } from 'commander'
import { CONSOLE_PATH, type ConsoleOptions } from '../../../gateway/http/console.ts'
import { integer, option } from './options.ts'

export function consoleOptions(command: Command): void {
  command
    .addOption(
      option('--console <state>', 'serve the web console at /console')
        .choices(['on', 'off'])
        .default(undefined, 'on in embedded mode, off for API servers'),
    )
    .addOption(
      option('--console-port <port>', 'serve the web console on this port instead of --port').argParser(
        integer(1, 65_535),
      ),
    )
}

/** Returns the line of the greeting that links to the console, or nothing if the console is off. */
export function consoleGreeting(endpoint: string, options: ConsoleOptions & { httpsCert?: string }): string {
  const url = new URL(CONSOLE_PATH, endpoint)
  if (options.consolePort !== undefined) {
    if (options.httpsCert) url.protocol = 'https:'
    url.port = String(options.consolePort)
  } else if (options.console !== 'on') return ''
  return `\nOr open the web console: ${url}\n`
}

/** Defines the commands `top`, `sql` and `support`. */
import type { Command } from 'commander'
import { apiOptions, clusterOptions, commonOptions } from '../options/options.ts'
import type { ApiOptions } from './api-client.ts'

const DESCRIPTIONS = {
  top: 'Shows the largest tables and the hottest keys.',
  sql: 'Runs PartiQL statements from the standard input, one per line.',
  support: 'Prints diagnostics for a bug report as JSON, without items or secrets.',
}

export type ToolName = keyof typeof DESCRIPTIONS

export type ToolOptions = ApiOptions & { tool: ToolName; version: string; account?: string; namespace?: string }

export function addToolCommands(program: Command, accept: (command: Command, tool: ToolName) => void): void {
  for (const [tool, description] of Object.entries(DESCRIPTIONS) as [ToolName, string][]) {
    const command = program.command(tool).description(description)
    apiOptions(command).action(() => accept(command, tool))
    if (tool === 'sql')
      command
        .option('--account <id>', 'account whose tables are used, if not that of the key')
        .option('--namespace <name>', 'use the account of this Kubernetes namespace')
    commonOptions(clusterOptions(command))
  }
}

/** Runs `top`, `sql` or `support`. */
import type { ApiOptions } from './api-client.ts'
import { accountOf, type ClusterSource, type Owner } from './source.ts'
import { runSqlShell, type Terminal } from './sql.ts'
import { supportReport } from './support.ts'
import { topText } from './top.ts'

export type ToolName = 'top' | 'sql' | 'support'
export type ToolOptions = ApiOptions & Owner & { tool: ToolName; version: string; table?: string }

/** Resolves with the text that remains to be printed. Errors: FatalError, MetadataUnavailable. */
export async function runTool(options: ToolOptions, source: ClusterSource, terminal?: Terminal): Promise<string> {
  switch (options.tool) {
    case 'top':
      return topText(source, await accountOf(options, source), options.table)
    case 'support':
      return `${JSON.stringify(await supportReport(source, options.version), undefined, 2)}\n`
    case 'sql':
      terminal ??= { input: process.stdin, output: process.stdout }
      await runSqlShell(source.api, await accountOf(options, source), terminal)
      return ''
  }
}

/** Runs `top`, `sql` or `support`. */
import { FatalError } from '../../../base/fatal-error.ts'
import type { ToolName } from '../admin-commands.ts'
import type { ApiOptions } from './api-client.ts'
import type { Source } from './source.ts'
import { runSqlShell, type Terminal } from './sql.ts'
import { supportReport } from './support.ts'
import { topText } from './top.ts'

export type ToolOptions = ApiOptions & { tool: ToolName; version: string; account?: string; namespace?: string }

/** Resolves with the text that remains to be printed. Errors: FatalError, MetadataUnavailable. */
export async function runTool(options: ToolOptions, source: Source, terminal?: Terminal): Promise<string> {
  switch (options.tool) {
    case 'top':
      return topText((await source.readInventory()).tables, await source.readStatus(), source.api)
    case 'support':
      return `${JSON.stringify(await supportReport(source, options.version), undefined, 2)}\n`
    case 'sql':
      terminal ??= { input: process.stdin, output: process.stdout }
      await runSqlShell(source.api, await accountOf(options, source), terminal)
      return ''
  }
}

/** Returns undefined for the account of the key. */
async function accountOf({ account, namespace }: ToolOptions, source: Source): Promise<string | undefined> {
  if (namespace === undefined) return account
  if (account !== undefined) throw new FatalError('Give either --account or --namespace, not both.')
  const found = await source.accountOf(namespace)
  if (!found) throw new FatalError(`The namespace ${namespace} has no account, because it has no Tavola resources.`)
  return found
}

/** Loads files into a server, and reads back what they have created. */
import { toPlainJson } from '../../../scripts/harness/plain-json.ts'
import { FatalError } from '../../../server/base/fatal-error.ts'
import type { Endpoint } from '../../../server/tools/transfer/endpoint.ts'
import { type LoadOptions, loadPaths } from '../../../server/tools/transfer/files/load.ts'
import { scanTable } from '../../../server/tools/transfer/parallel-scan.ts'
import { describeTable, readDefinition } from '../../../server/tools/transfer/tables.ts'

export function loaderFor(endpoint: Endpoint) {
  /** Returns what the command would print, including its error. */
  async function load(path: string, options: LoadOptions = {}, target = endpoint): Promise<string> {
    const lines: string[] = []
    const progress = { say: (line: string) => void lines.push(line), show: () => () => {} }
    await loadPaths(target, [path], { ...options, progress }).catch(error => {
      if (!(error instanceof FatalError)) throw error
      lines.push(error.message)
    })
    return lines.join('\n')
  }

  async function contentOf(table: string): Promise<string[]> {
    const lines: string[] = []
    await scanTable(endpoint, { table }, ({ items }) => void lines.push(...items.map(item => toPlainJson(item))))
    return lines.sort()
  }

  async function definitionOf(name: string) {
    const { table, settings } = (await readDefinition(endpoint, await describeTable(endpoint, name))).definition
    return { ...table, ...settings, TableName: undefined }
  }

  return { load, contentOf, definitionOf }
}

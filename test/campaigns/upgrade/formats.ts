/** The stored formats of earlier and later builds. */
import { globSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import type { Build } from '../../../scripts/harness/builds.ts'
import { FORMAT } from '../../../server/engine/store/format.ts'
import { plant } from '../faults/planted.ts'

/** Returns the newest format that a build writes. */
export function formatOf({ main }: Build): number {
  for (const file of globSync(join(main, '../../server/**/store/*.ts'))) {
    const [, format] = /^export const FORMAT = (\d+)$/m.exec(readFileSync(file, 'utf8')) ?? []
    if (format !== undefined) return Number(format)
  }
  throw new Error(`The build of ${main} declares no format.`)
}

/** Returns a simulated future version, which supports one more format. */
export function next(): Promise<Build> {
  const [from, to] = [FORMAT, FORMAT + 1].map(format => `export const FORMAT = ${format}`) as [string, string]
  return plant({ changes: [{ file: 'server/engine/store/format.ts', from, to }] })
}

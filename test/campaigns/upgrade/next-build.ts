import type { Build } from '../../../scripts/harness/builds.ts'
import { FORMAT } from '../../../server/engine/store/format.ts'
import { plant } from '../faults/planted.ts'

/** Returns a simulated future version, which supports one more format. */
export function next(): Promise<Build> {
  const [from, to] = [FORMAT, FORMAT + 1].map(format => `export const FORMAT = ${format}`) as [string, string]
  return plant({ changes: [{ file: 'server/engine/store/format.ts', from, to }] })
}

/** Describes the progress of an upgrade to a newer format. */

import type { Problem } from '../../state/problems/problem.ts'
import type { ClusterView } from './cluster-view.ts'

/** Reports nodes of different versions, as during a rolling upgrade. */
export function formatProblems({ nodes }: ClusterView): Problem[] {
  const formats = [...nodes.values()].flatMap(({ name, format }) => (format === undefined ? [] : [{ name, format }]))
  const newest = Math.max(...formats.map(({ format }) => format))
  const older = formats.filter(({ format }) => format < newest).map(({ name }) => name)
  if (older.length === 0) return []
  return [
    {
      reason: 'MixedFormats',
      level: 'note',
      what: `${older.join(', ')} read${older.length === 1 ? 's' : ''} only older formats than other nodes do`,
      doing:
        'logs keep the older format until all nodes are upgraded, and older nodes cannot copy the files of newer ones',
    },
  ]
}

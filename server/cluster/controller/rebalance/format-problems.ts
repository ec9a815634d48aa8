/** Describes the progress of an upgrade to a newer format. */

import type { Problem } from '../../state/problems/problem.ts'
import type { Reports } from '../../state/reports/replica-reports.ts'
import type { ClusterView } from './cluster-view.ts'

export function formatProblems(view: ClusterView, reports: Reports): Problem[] {
  const mixed = mixedFormats(view)
  return mixed ? [mixed] : [...reports.keys()].flatMap(node => conversionProblems(node, view, reports))
}

/** Reports nodes of different versions, as during a rolling upgrade. */
function mixedFormats({ nodes }: ClusterView): Problem | undefined {
  const formats = [...nodes.values()].flatMap(({ name, format }) => (format === undefined ? [] : [{ name, format }]))
  const newest = Math.max(...formats.map(({ format }) => format))
  const older = formats.filter(({ format }) => format < newest).map(({ name }) => name)
  if (older.length === 0) return undefined
  return {
    reason: 'MixedFormats',
    level: 'note',
    what: `${older.join(', ')} read${older.length === 1 ? 's' : ''} only older formats than other nodes do`,
    doing:
      'logs keep the older format until all nodes are upgraded, and older nodes cannot copy the files of newer ones',
  }
}

function conversionProblems(node: string, { partitions }: ClusterView, reports: Reports): Problem[] {
  const files = partitions.flatMap(({ record, name }) => {
    const { conversion, bytes = 0 } = reports.get(node)!.get(record.id) ?? {}
    return conversion ? [{ name, bytes, ...conversion }] : []
  })
  if (files.length === 0) return []
  const megabytes = Math.ceil(files.reduce((sum, { bytes }) => sum + bytes, 0) / 1e6)
  const running = files.flatMap(({ name, share }) =>
    share === undefined ? [] : `${name} (${Math.floor(100 * share)}%)`,
  )
  const progress: Problem = {
    reason: 'ConversionInProgress',
    level: 'note',
    what: `${node} has ${countFiles(files.length)} of ${megabytes} MB left to convert to the new format`,
    doing: running.length > 0 ? `it is converting ${running.join(', ')}` : 'the other replicas serve meanwhile',
  }
  const failed = files.filter(({ failure }) => failure !== undefined)
  if (failed.length === 0) return [progress]
  const failure: Problem = {
    reason: 'ConversionFailed',
    level: 'risk',
    what: `${node} could not convert ${countFiles(failed.length)}; for ${failed[0]!.name}, ${failed[0]!.failure}`,
    doing: 'the replica stays closed, and the node tries again; free some space, or restore a damaged table',
  }
  return [failure, progress]
}

function countFiles(number: number): string {
  return `${number} file${number === 1 ? '' : 's'}`
}

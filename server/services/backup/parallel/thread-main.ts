/** The program of a job thread. */
import { serveParent } from '../../../base/threads/module-thread.ts'
import { selectChanges } from '../bulk/reverts/selection.ts'
import { exportPart } from '../exports/export-part.ts'
import { importFile } from '../imports/import-file.ts'
import { measureRows } from '../loading/sizes.ts'
import { restoredRows } from '../restores/restored-rows.ts'
import { JOB_ERRORS } from './errors.ts'
import type { HostCalls, ThreadCalls } from './job-threads.ts'

const WORK = [exportPart, importFile, measureRows, restoredRows, selectChanges]

const channel = serveParent<HostCalls, ThreadCalls>({ errorClasses: JOB_ERRORS })
channel.offer({
  run(id, name, input, hostNames) {
    const proxyOf = (name: string) => [name, (...args: unknown[]) => channel.call('host', id, name, args)]
    return WORK.find(work => work.name === name)!(input as never, Object.fromEntries(hostNames.map(proxyOf)))
  },
})

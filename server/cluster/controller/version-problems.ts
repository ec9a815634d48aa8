/** The status of processes that do not run the version of the others. */

import type { Metadata } from '../../ports/metadata/metadata.ts'
import { isLockedOut, readInstallationRecord, readStrangers } from '../state/installation/installation.ts'
import type { Problem } from '../state/problems/problem.ts'
import { FLOOR, type LiveProcess, liveProcesses, namesOf, outdatedText } from '../state/protocol.ts'

/** Errors: MetadataUnavailable. */
export async function readVersionProblems(metadata: Metadata): Promise<Problem[]> {
  const [live, record, strangers] = await Promise.all([
    liveProcesses(metadata),
    readInstallationRecord(metadata),
    readStrangers(metadata),
  ])
  const lockedOut = strangers.filter(({ revision }) => isLockedOut(record, revision)).map(({ name }) => name)
  return [...belowFloor(live), ...missedUpgrade(lockedOut), ...mixedVersions(live)]
}

function belowFloor(live: LiveProcess[]): Problem[] {
  const names = namesOf(live.filter(({ revision }) => revision < FLOOR.revision))
  if (names.length === 0) return []
  const doing = 'stop these processes, and start them with this version; no split, merge or job begins meanwhile'
  return [{ reason: 'OutdatedProcesses', level: 'risk', what: outdatedText(names), doing }]
}

function missedUpgrade(names: string[]): Problem[] {
  if (names.length === 0) return []
  const what = `these processes run an earlier version than the cluster, and must be upgraded: ${names.join(', ')}`
  const doing = 'start them with the version of the others; they are not ready and change nothing meanwhile'
  return [{ reason: 'OutdatedProcesses', level: 'risk', what, doing }]
}

function mixedVersions(live: LiveProcess[]): Problem[] {
  const newest = Math.max(...live.map(({ revision }) => revision))
  const names = namesOf(live.filter(({ revision }) => revision >= FLOOR.revision && revision < newest))
  if (names.length === 0) return []
  const what = `an earlier version still runs on ${names.join(', ')}`
  const doing = 'upgrade these processes too; features that need the new version wait until then'
  return [{ reason: 'MixedFormats', level: 'note', what, doing }]
}

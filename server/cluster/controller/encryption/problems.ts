/** What `tavola status` says about encryption. */

import type { Metadata } from '../../../ports/metadata/metadata.ts'
import { ENCRYPTION_PROBLEMS, problemEntry, type ServiceProblem } from '../../state/health/service-problems.ts'
import type { KeyUser } from './key-users.ts'

export function keyInaccessible(user: KeyUser, reason: string): ServiceProblem {
  const what = `the encryption key of ${subjectOf(user)} is inaccessible: ${reason}`
  const doing = 'make the key available again; the data is kept, and cannot be read without it'
  return { reason: 'EncryptionKeyInaccessible', table: tableOf(user), level: user.table ? 'down' : 'risk', what, doing }
}

export function keyFailed(user: KeyUser, reason: string): ServiceProblem {
  const what = `the encryption key of ${subjectOf(user)} cannot be checked or changed: ${reason}`
  const doing = 'check the key provider and its permissions; the controller keeps trying'
  return { reason: 'EncryptionKeyFailed', table: tableOf(user), level: 'risk', what, doing }
}

export function inProgress(user: KeyUser, progress: string): ServiceProblem {
  const what = `${subjectOf(user)} is being encrypted with a new key: ${progress}`
  const doing = 'keep the previous key until this has finished; --encryption-rate sets the speed'
  return { reason: 'EncryptionInProgress', table: tableOf(user), level: 'note', what, doing }
}

export function waitingFor(nodes: string[]): ServiceProblem {
  const what = `tables are not encrypted yet, because these storage nodes have no key: ${nodes.join(', ')}`
  const doing = 'give them the --encryption options of the API servers'
  return { reason: 'EncryptionWaiting', level: 'note', what, doing }
}

/** Replaces the recorded problems of encryption. */
export async function saveProblems(metadata: Metadata, problems: ServiceProblem[]): Promise<void> {
  const unsaved = new Map(problems.map(problemEntry).map(entry => [entry.key, entry]))
  for (const { key, value } of await metadata.list(ENCRYPTION_PROBLEMS)) {
    if (!unsaved.has(key)) await metadata.commit({ guards: [], deletes: [key] })
    else if (unsaved.get(key)!.value === value) unsaved.delete(key)
  }
  for (const entry of unsaved.values()) await metadata.commit({ guards: [], puts: [entry] })
}

function subjectOf({ name, table }: KeyUser): string {
  return table ? `the table ${name}` : `a backup of the deleted table ${name}`
}

/** The name of a deleted table may belong to a new one. */
function tableOf({ tableId, name, table }: KeyUser): string {
  return table && table.status !== 'DELETING' ? name : tableId
}

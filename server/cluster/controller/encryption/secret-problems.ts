/** What `tavola status` says about the encryption of the secrets in the metadata. */

import { OPERATOR_READER } from '../../../ports/metadata/keys.ts'
import type { ServiceProblem } from '../../state/health/service-problems.ts'

const SUBJECT = 'the secrets in the metadata'
const SAME_OPTIONS = 'the --encryption options of the API servers'
const KEEP_KEY = 'keep the previous key until this has finished'
const NAMED_RECORDS = 3

export function keyFailed(reason: string): ServiceProblem {
  const what = `the encryption key of ${SUBJECT} cannot be checked or changed: ${reason}`
  const doing = 'check the key provider and its permissions; an API server or operator that starts needs this key'
  return { reason: 'EncryptionKeyFailed', level: 'risk', what, doing }
}

export function inProgress(left: number): ServiceProblem {
  const what = `${SUBJECT} are being encrypted with a new key: ${left} left`
  return { reason: 'EncryptionInProgress', level: 'note', what, doing: KEEP_KEY }
}

export function interrupted(reason: string): ServiceProblem {
  const what = `the encryption of ${SUBJECT} cannot be finished: ${reason}`
  return { reason: 'EncryptionInProgress', level: 'risk', what, doing: 'remove the cause; the controller keeps trying' }
}

export function unreadable(keys: string[]): ServiceProblem {
  const names = keys.slice(0, NAMED_RECORDS).join(', ') + (keys.length > NAMED_RECORDS ? ' and more' : '')
  const what = `some of ${SUBJECT} cannot be encrypted with the current key, because they cannot be read: ${names}`
  const doing = 'make their key available, or delete these records from etcd if they are damaged'
  return { reason: 'EncryptionInProgress', level: 'risk', what, doing }
}

export function waitingForNodes(nodes: string[]): ServiceProblem {
  const what = `${SUBJECT} are not encrypted yet, because these storage nodes have no key: ${nodes.join(', ')}`
  return { reason: 'EncryptionWaiting', level: 'note', what, doing: `give them ${SAME_OPTIONS}` }
}

export function waitingForServers(count: number): ServiceProblem {
  const what = `${SUBJECT} get a new key when all API servers have it; ${count} cannot load it yet`
  const doing = `give all API servers the same --encryption options, and ${KEEP_KEY}`
  return { reason: 'EncryptionInProgress', level: 'note', what, doing }
}

export function waitingForOperator(): ServiceProblem {
  const what = `${SUBJECT} get a new key when the operator has it`
  const doing =
    `upgrade the operator, and give it ${SAME_OPTIONS} and access to their key; ` +
    `if it is gone for good, delete ${OPERATOR_READER} under Tavola's prefix in etcd`
  return { reason: 'EncryptionInProgress', level: 'note', what, doing }
}

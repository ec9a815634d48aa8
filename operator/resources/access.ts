/** The custom resources AccessKey and AccessRole. */

import type { Kind } from '../kube/kinds.ts'
import type { KubeObject, Observed } from '../kube/objects.ts'
import type { AccessKeySpec, AccessRoleSpec } from './specs.ts'
import { API_VERSION } from './table.ts'

/** The fields that both kinds have. */
export type Identity = KubeObject & {
  spec: Omit<AccessKeySpec, 'rotation' | 'nats'>
  status?: IdentityStatus
}

/** The last three fields exist only on an AccessKey. */
export type IdentityStatus = Observed & {
  account?: string
  arn?: string
  secretName?: string
  accessKeyId?: string
  lastRotationTime?: string
  overlapEndTime?: string
}

export type AccessKey = Identity & { spec: AccessKeySpec }
export type AccessRole = Identity & { spec: AccessRoleSpec }
export type Rotation = Partial<NonNullable<AccessKeySpec['rotation']>>

export const ACCESS_KEYS: Kind<AccessKey> = { apiVersion: API_VERSION, kind: 'AccessKey', plural: 'accesskeys' }
export const ACCESS_ROLES: Kind<AccessRole> = { apiVersion: API_VERSION, kind: 'AccessRole', plural: 'accessroles' }

/** Turns an AccessRole into a role that service accounts can assume. */
import { compileRole } from '../../../server/gateway/access/identities.ts'
import { type RoleRecord, roleArn, roleKey } from '../../../server/gateway/access/records.ts'
import { ACCESS_ROLES, type AccessRole } from '../../resources/access.ts'
import type { IdentityKind } from './identity.ts'

export const ROLE: IdentityKind<AccessRole, RoleRecord> = {
  kind: ACCESS_ROLES,
  cacheOf: caches => caches.roles,
  recordKey: roleKey,
  recordOf({ metadata, spec }, common) {
    const { trustPolicy, maxSessionSeconds } = spec
    const serviceAccounts = spec.serviceAccounts?.map(name =>
      name.includes('/') ? name : `${metadata.namespace}/${name}`,
    )
    const record = { ...common, trustPolicy, maxSessionSeconds, serviceAccounts }
    compileRole(record)
    return record
  },
  variablesOf: ({ account, name }, { spec }) => ({
    AWS_ROLE_ARN: roleArn(account, name),
    AWS_WEB_IDENTITY_TOKEN_FILE: `${spec.mountPath}/token`,
  }),
  statusOf: ({ account, name }) => ({ arn: roleArn(account, name) }),
}

import type { AccessControl } from '../../gateway/access/access-control.ts'
import type { Caller } from '../../gateway/access/caller.ts'
import { operation } from '../../gateway/operation.ts'
import { Parameters } from './parameters.ts'
import { checkSupported } from './role-request.ts'
import { Sts, type VerifyWebIdentity } from './sts.ts'

/** The handlers authorize, because the audit entry of the decision names the session that it starts. */
export function stsOperations(access: AccessControl, verifyWebIdentity: VerifyWebIdentity) {
  const sts = new Sts(access, verifyWebIdentity)
  const input = (values: object) => {
    const parameters = new Parameters(values)
    if (access.mode !== 'open') checkSupported(parameters)
    return parameters
  }
  const declare = (name: string, handle: (parameters: Parameters, caller: Caller) => object, isUnsigned = false) =>
    operation({ name, kind: 'control', input, permissions: 'handler', isUnsigned, handle })
  return [
    declare('GetCallerIdentity', (_, caller) => sts.getCallerIdentity(caller)),
    declare('GetSessionToken', (parameters, caller) => sts.getSessionToken(caller, parameters)),
    declare('AssumeRole', (parameters, caller) => sts.assumeRole(caller, parameters)),
    declare(
      'AssumeRoleWithWebIdentity',
      (parameters, caller) => sts.assumeRoleWithWebIdentity(caller, parameters),
      true,
    ),
  ]
}

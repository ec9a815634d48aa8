/** Checks the valid records of users and roles for mistakes of their authors. */
import { checkExactValues } from '../../data/policy/exactness.ts'
import { documentOf, type StatementDocument, testsOf } from '../../data/policy/outline.ts'
import { policyWarnings } from '../../data/policy/warnings.ts'
import { hasImpersonalTrust } from './administrator-trust.ts'
import type { IdentityRecord, RoleRecord } from './records.ts'

type Reviewed = IdentityRecord & Pick<RoleRecord, 'trustPolicy'>

const POLICY_FIELDS = ['policy', 'trustPolicy'] as const
const MAX_WARNINGS = 10

/** It is meant for records that are about to be accepted. Errors: an Error whose message names the invalid field. */
export function checkExactPolicies(record: Reviewed): void {
  for (const field of POLICY_FIELDS) {
    try {
      if (record[field] !== undefined) checkExactValues(record[field])
    } catch (error) {
      throw new Error(`${field} is invalid: ${(error as Error).message}`)
    }
  }
}

/** Returns sentences about the settings that probably have another effect than intended. */
export function warningsOf(record: Reviewed): string[] {
  const { sourceNetworks, administrator, trustPolicy } = record
  const warnings = POLICY_FIELDS.flatMap(field =>
    record[field] === undefined ? [] : policyWarnings(record[field]).map(warning => `${field} ${warning}.`),
  )
  if (sourceNetworks?.length === 0) warnings.push('sourceNetworks is empty, which admits every address.')
  if (trustPolicy !== undefined && administrator && hasImpersonalTrust(trustPolicy))
    warnings.push('trustPolicy names an account or "*", which admits only administrators to an administrator role.')
  if (trustPolicy !== undefined && documentOf(trustPolicy).Statement.some(admitsEverySubject))
    warnings.push("trustPolicy does not restrict the issuer's sub claim, so every service account can assume the role.")
  if (warnings.length <= MAX_WARNINGS) return warnings
  return [...warnings.slice(0, MAX_WARNINGS), `Warnings that are not shown: ${warnings.length - MAX_WARNINGS}.`]
}

function admitsEverySubject(statement: StatementDocument): boolean {
  const { Effect, Principal } = statement
  if (Effect !== 'Allow' || Principal === '*' || Principal?.Federated === undefined) return false
  return !testsOf(statement).some(({ key }) => /:sub$|^aws:principaltag\/kubernetes-/i.test(key))
}

/** Features of the API model that Tavola does not have. Requests for them are refused, never silently ignored. */
import { validation } from '../../../data/model/errors.ts'

const NO_GLOBAL_TABLES = 'Tavola has no global tables'

const REASONS = {
  GlobalTableSourceArn: NO_GLOBAL_TABLES,
  Disassociate: NO_GLOBAL_TABLES,
  GlobalTableWitnessUpdates: NO_GLOBAL_TABLES,
  MultiRegionConsistency: NO_GLOBAL_TABLES,
  DisassociationProtectionEnabled: NO_GLOBAL_TABLES,
}

type Member = keyof typeof REASONS

/** Throws a ValidationException that names the first member that is present. */
export function refuse(members: Partial<Record<Member, unknown>>): void {
  for (const name of Object.keys(members) as Member[]) {
    if (members[name] === undefined) continue
    throw validation(`${name} is not supported: ${REASONS[name]}. Remove it from the request.`)
  }
}

/** Features of the API model that Tavola does not have. Requests for them are refused, never silently ignored. */
import { validation } from '../../../data/model/errors.ts'

const REASONS = {
  GlobalTableSourceArn: 'the replicas of a global table must be in one account',
  GlobalTableWitnessUpdates: 'Tavola has no strongly consistent global tables',
  MultiRegionConsistency: 'it applies only to new replicas',
}

type Member = keyof typeof REASONS

/** Throws a ValidationException that names the first member that is present. */
export function refuse(members: Partial<Record<Member, unknown>>): void {
  for (const name of Object.keys(members) as Member[]) {
    if (members[name] === undefined) continue
    throw validation(`${name} is not supported: ${REASONS[name]}. Remove it from the request.`)
  }
}

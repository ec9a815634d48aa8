/** Turns an error into the plain facts on which the state machine of a hosted partition decides. */

import { LeaderError } from '../../../engine/replica/errors.ts'
import { Behind } from '../../../engine/replica/log/log-recovery.ts'
import { isDiskFailure } from '../../../engine/store/failure.ts'
import { KeyUnavailable } from '../../../ports/encryption/errors.ts'
import { LogLost, PositionConflict } from '../../../ports/log/log.ts'
import { isFinal } from '../copies/rebuild.ts'
import { isDivergence } from '../leadership/log-history.ts'
import { NoRoom } from '../stores/partition-stores.ts'
import type { Failure } from './partition-states.ts'

export function classify(error: Error): Failure {
  return { kind: kindOf(error), error, isFinal: isFinal(error), isOfDisk: isDiskFailure(error) }
}

function kindOf(error: Error): Failure['kind'] {
  if (error instanceof Behind) return 'behind'
  if (isDivergence(error)) return 'diverged'
  if (error instanceof LogLost) return 'log-lost'
  if (error instanceof PositionConflict) return 'fenced'
  if (error instanceof LeaderError) return 'not-leading'
  if (error instanceof KeyUnavailable) return 'no-key'
  if (error instanceof NoRoom) return 'no-store'
  return 'other'
}

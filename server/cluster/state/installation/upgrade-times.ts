/** The times with which an upgrade ends. Processes of two releases rely on each other's values, so none may grow. */
import { invariant } from '../../../base/invariant.ts'

/** A storage process answers an earlier revision for this long after etcd has last allowed that (INV-V5). */
export const PERMIT_MS = 10_000
export const PERMIT_RENEWAL_MS = 1000

/** The controller waits this long between the lockout of the earlier revisions and the rules of its own. */
export const LOCKOUT_WAIT_MS = 11_000

invariant(PERMIT_RENEWAL_MS * 5 <= PERMIT_MS, 'a permit outlasts several failed renewals')
invariant(
  LOCKOUT_WAIT_MS >= PERMIT_MS * 1.1,
  'all permits end within the wait, even if clocks differ in speed by a tenth',
)

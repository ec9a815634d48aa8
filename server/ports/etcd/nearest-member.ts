/** Finds the etcd member in the caller's own site. Every call to another site's member costs a round trip more. */
import type { Etcd3 } from 'etcd3'
import { withTimeout } from '../../base/async/timeout.ts'
import { systemClock } from '../../base/clock.ts'

/** Smaller differences between members are noise. */
const NOISE_MS = 5

/** Returns a member that has a leader and answers at least twice as fast as `current`, if there is one. */
export async function nearerMember(members: Etcd3[], current: Etcd3): Promise<Etcd3 | undefined> {
  const start = systemClock.monotonic()
  // A member answers this without asking the others.
  const answers = members.map(async member => {
    const { leader } = await member.maintenance.status()
    if (String(leader) === '0') throw new Error('the member has no leader')
    return member
  })
  // If no member answers, the client stays where it is, and its requests report the outage.
  const first = await Promise.any(answers).catch(() => undefined)
  if (first === undefined || first === current) return undefined
  const patienceMs = systemClock.monotonic() - start + NOISE_MS
  return withTimeout(systemClock, patienceMs, answers[members.indexOf(current)]!).then(
    () => undefined,
    () => first,
  )
}

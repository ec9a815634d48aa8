/** How a team's consumer is recognized on NATS, and how it is marked when it has missed changes. Pure. */

/** The names of the teams' consumers begin with this on NATS. */
export const TEAM_PREFIX = 'team~'

/**
 * With this setting, NATS itself refuses every pull of the port. The mark needs no lookup and ends with its consumer,
 * and no client can set or remove it.
 */
export const GAP_MARK = { max_bytes: 1 }
/** This is how NATS's refusal begins. */
export const GAP_STATUS = 'Exceeded MaxRequestMaxBytes'

type Settings = { max_bytes?: unknown; metadata?: Record<string, unknown> }

export function hasGap(settings: Settings | undefined): boolean {
  return settings?.max_bytes === GAP_MARK.max_bytes
}

/** A consumer that only wants recent changes says so in its metadata. */
export function skipsGaps({ metadata }: Settings): boolean {
  return metadata?.['tavola.gaps'] === 'skip'
}

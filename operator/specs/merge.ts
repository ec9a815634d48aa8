/**
 * Three-way merge of the settings of a resource and its table. The side that changed wins. If both changed, the
 * resource wins, because users keep it in version control. Pure.
 */
import { isSame, type Normal, type Setting } from './settings.ts'

export type Merged = {
  /** Settings to apply to the table. */
  push: Setting[]
  /** Settings to write to the resource. */
  mirror: Setting[]
  /** The settings in `push` that overwrite a change made through the API. */
  overruled: Setting[]
  /** The base of the next merge. */
  synced: Partial<Normal>
}

/** `base` is undefined before the first merge. `given` contains the settings that the spec states explicitly. */
export function mergeSettings(
  desired: Normal,
  given: Set<Setting>,
  actual: Normal,
  base: Partial<Normal> | undefined,
): Merged {
  const merged: Merged = { push: [], mirror: [], overruled: [], synced: {} }
  const settings = new Set([...keysOf(desired), ...keysOf(actual)])
  for (const setting of settings) {
    const mine = desired[setting]
    const theirs = actual[setting]
    const last = base && (Object.hasOwn(base, setting) ? base[setting] : undefined)
    if (isSame(setting, mine, theirs)) {
      if (mine !== undefined) Object.assign(merged.synced, { [setting]: theirs })
      continue
    }
    if (last !== undefined) Object.assign(merged.synced, { [setting]: last })
    // In the first merge, omitted settings are taken from the table.
    const isMine = base === undefined ? given.has(setting) : !isSame(setting, mine, last)
    if (isMine) merged.push.push(setting)
    else merged.mirror.push(setting)
    if (isMine && base !== undefined && !isSame(setting, theirs, last)) merged.overruled.push(setting)
  }
  return merged
}

function keysOf(normal: Normal): Setting[] {
  return Object.keys(normal) as Setting[]
}

/** Waits for a metadata change made by another process. */
import type { Clock } from '../../../base/clock.ts'
import type { Metadata } from '../../../ports/metadata/metadata.ts'

/** Resolves when `isThere` accepts the value at `key` (undefined if absent), or after `ms`. */
export async function waitForKey(
  metadata: Metadata,
  clock: Clock,
  key: string,
  isThere: (value: string | undefined) => boolean,
  ms: number,
): Promise<void> {
  let unwatch = () => {}
  let cancel = () => {}
  await new Promise<void>(resolve => {
    let isKnown = false
    cancel = clock.after(ms, resolve)
    const watching = metadata.watch(key, changes => {
      const change = changes.findLast(change => change.key === key)
      if (change || !isKnown) if (isThere(change?.entry?.value)) resolve()
      isKnown = true
    })
    watching.then(end => (unwatch = end), resolve)
  })
  cancel()
  unwatch()
}

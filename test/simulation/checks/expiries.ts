/** Checks that expired items are deleted and others are kept. */
import { EPOCH } from '../environment/process.ts'
import type { History } from '../history.ts'
import { readOne } from '../requests.ts'
import type { World } from '../world.ts'
import type { CheckContext } from './checks.ts'

/** All clock jumps together stay below this. */
const DOUBT_MS = 400_000

export function checkExpiries(world: World, { expiring }: History, { ask, wait }: CheckContext): void {
  const isThere = (key: string) => ask('GetItem', readOne(key).input).Item !== undefined
  const now = EPOCH + world.time.now
  for (const { key, put, expires } of expiring.values()) {
    const left = expires * 1000 - now
    if (left > DOUBT_MS) {
      if (put === 'done' && !world.hasCrashed && !isThere(key))
        throw new Error(`${key} is gone, and expires only in ${left} ms`)
    } else if (left < 20_000) {
      wait(`${key}, which has expired, is gone`, () => !isThere(key))
    }
  }
}

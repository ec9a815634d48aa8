/** Deliberate bugs that the simulation of upgrades must find. */
import { OlderCallers } from '../../../server/cluster/rpc/older-callers.ts'
import { INSTALLATION } from '../../../server/ports/metadata/keys.ts'
import { instead, type Plant } from '../plants.ts'
import { OldView } from './releases.ts'

function checkOnlyAtConnect(): () => void {
  return instead(
    OlderCallers.prototype,
    'admit',
    original =>
      async function (this: OlderCallers, revision) {
        const permit = await original.call(this, revision)
        return permit && { ...permit, isValid: () => true }
      },
  )
}

/** An old process has no fence, and does not see its lockout. */
function ignoreTheLockout(): (() => void)[] {
  const unfenced = function (this: OldView) {
    return this
  }
  return [
    instead(OldView.prototype, 'fenced', () => unfenced),
    instead(
      OldView.prototype,
      'get',
      original =>
        async function (this: OldView, key) {
          const entry = await original.call(this, key)
          return entry && key === INSTALLATION ? { ...entry, value: entry.value.replace('oldestRevision', 'x') } : entry
        },
    ),
  ]
}

export const UPGRADE_PLANTS: Record<string, Plant<string>> = {
  'no-lockout': {
    does: 'an old server that returns after the upgrade uses etcd and its open connections (INV-V4, INV-V5)',
    caughtBy: /acknowledged writes to hidden are lost/,
    firstSeed: 4,
    plant() {
      const removals = [checkOnlyAtConnect(), ...ignoreTheLockout()]
      return () => {
        for (const remove of removals) remove()
      }
    },
  },
  'check-only-at-connect': {
    does: 'a storage node checks the revision of a caller only when that connects (INV-V5)',
    caughtBy: /an old server has served/,
    firstSeed: 4,
    plant: checkOnlyAtConnect,
  },
}

/** Passes one part of a moment to a job thread, which reads the objects through its host. */
import type { Signal } from '../../../base/async/signal.ts'
import { withDescendants } from '../../../cluster/consumers/lineage.ts'
import { Keyring, type KeyringCopy } from '../../../ports/encryption/keyring.ts'
import { getWhole, NO_STORE } from '../../../ports/objects/objects.ts'
import type { SnapshotPart } from './manifest.ts'
import type { Later, Moment } from './state.ts'

/** The manifest has only that part. */
export type MomentCopy = Pick<Moment, 'manifest' | 'time' | 'scopes'> & {
  heirs: Record<string, string[]>
  keys: KeyringCopy | undefined
}

export type MomentHost = { get(name: string): Promise<Uint8Array>; later(partition: string): Promise<Later> }

export function copyOfMoment(moment: Moment, part: SnapshotPart, signal: Signal): [MomentCopy, MomentHost] {
  const { objects, manifest, time, scopes, keyring, later, heirs = () => [] } = moment
  const line = Array.from(withDescendants([part.partition], heirs), id => [id, heirs(id)])
  const copy = { manifest: { ...manifest, parts: [part] }, time, scopes, heirs: Object.fromEntries(line) }
  const host: MomentHost = {
    async get(name) {
      signal.throwIfAborted()
      return getWhole(objects, name)
    },
    later: async partition => (await later?.(partition)) ?? { segments: [], last: 0 },
  }
  return [{ ...copy, keys: keyring?.copy() }, host]
}

export function momentOfCopy({ heirs, keys, ...copy }: MomentCopy, { get, later }: MomentHost): Moment {
  const objects = {
    ...NO_STORE,
    async *get(name: string) {
      yield await get(name)
    },
  }
  return { ...copy, objects, later, heirs: id => heirs[id] ?? [], keyring: keys && new Keyring().adopt(keys) }
}

/** The methods of the thread that works on detached stores. It opens a store with its first call. */
import pLimit, { type LimitFunction } from 'p-limit'
import { FatalError } from '../../base/fatal-error.ts'
import { Keyring, type KeyringCopy } from '../../ports/encryption/keyring.ts'
import type { Engine } from '../store/engines/engine.ts'
import { isDamage } from '../store/failure.ts'
import type { Totals } from '../store/foreign-rows.ts'
import { Store, type StoreOptions } from '../store/store.ts'
import { type BeginRequest, begin, complete, type LoadRequest, load, type ReadRequest, readBack } from './builder.ts'
import { WorkLost } from './errors.ts'
import { type ObjectRequest, readObject } from './frozen.ts'

export type StoreRef = { path: string; partition: string; keys?: KeyringCopy }

export type StoreMethods = ReturnType<typeof storeMethods>

type Slot = { inTurn: LimitFunction; keyring: Keyring; store?: Store }

/** `pageBytes` is for tests. */
export type MethodOptions = Pick<StoreOptions, 'migrate'> & { pageBytes?: number }

/** After an error, the store is closed, and may lack what was written since its last `sync`. */
export function storeMethods(engine: Engine, { migrate, pageBytes }: MethodOptions = {}) {
  const slots = new Map<string, Slot>()

  async function inSlot<T>(path: string, work: (slot: Slot) => Promise<T>): Promise<T> {
    const slot = slots.get(path) ?? { inTurn: pLimit(1), keyring: new Keyring() }
    slots.set(path, slot)
    return slot.inTurn(async () => {
      try {
        return await work(slot)
      } catch (error) {
        await takeStore(slot)?.abandon()
        throw isDamage(error) || error instanceof FatalError ? new WorkLost((error as Error).message) : error
      } finally {
        if (!slot.store && slot.inTurn.pendingCount === 0) slots.delete(path)
      }
    })
  }

  function use<T>({ path, partition, keys }: StoreRef, work: (store: Store) => Promise<T>): Promise<T> {
    return inSlot(path, async slot => {
      if (keys) slot.keyring.adopt(keys)
      slot.store ??= await Store.open(engine, path, partition, { migrate })
      slot.store.encryption.attach(slot.keyring)
      return work(slot.store)
    })
  }

  return {
    readObject: (ref: StoreRef, request: ObjectRequest) => use(ref, store => readObject(store, request, pageBytes)),
    begin: (ref: StoreRef, request?: BeginRequest) => use(ref, store => begin(store, ref.partition, request)),
    load: (ref: StoreRef, request: LoadRequest) => use(ref, store => load(store, request)),
    readBack: (ref: StoreRef, request: ReadRequest) => use(ref, store => readBack(store, request, pageBytes)),
    sync: (ref: StoreRef) => use(ref, store => store.checkpoint()),
    complete: (ref: StoreRef, totals: Totals) => use(ref, store => complete(store, totals)),
    /** With `saves`, the store is made durable first. */
    close: (path: string, saves: boolean) =>
      inSlot(path, async slot => (saves ? takeStore(slot)?.close() : takeStore(slot)?.abandon())),
  }
}

function takeStore(slot: Slot): Store | undefined {
  const { store } = slot
  slot.store = undefined
  return store
}

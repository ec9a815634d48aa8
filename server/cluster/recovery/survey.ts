/** Finds the storage nodes that are left, and asks them what they have. */

import { type Clock, sleep } from '../../base/clock.ts'
import type { Quorum } from '../../base/network/quorum.ts'
import type { Random } from '../../base/random.ts'
import type { Metadata } from '../../ports/metadata/metadata.ts'
import type { RpcCaller } from '../rpc/client.ts'
import { nodeFacts } from '../rpc/methods/recovery.ts'
import type { MetadataCopy, NodeFacts } from '../state/installation/recovery-calls.ts'
import type { Encryption } from './copies.ts'

export type RecoveryDeps = {
  /** It has no fence. */
  metadata: Metadata
  client: RpcCaller
  encryption: Encryption
  clock: Clock
  random: Random
  /** Returns the copy that an installation has left in the backup store, if there is one. */
  storedCopy?(installation: string): Promise<MetadataCopy | undefined>
  /** Asks the storage node at an address about the service that holds the logs. */
  logQuorum?(address: string): Promise<Quorum | null>
}

export type RecoveryOptions = {
  /** The storage nodes that the administrator has given up. */
  without: string[]
  /** The time for which other nodes are awaited. */
  patienceMs: number
  fromInstallation?: string
}

export type Survivor = NodeFacts & { address: string }
/** The storage nodes that answer, by name. */
export type Survivors = Map<string, Survivor>

const ASK_AGAIN_MS = 500

/**
 * Asks the nodes that `find` returns until `missed` names none, or for as long as the options say. Returns the answers
 * by node. Errors: MetadataUnavailable.
 */
export async function survey(
  { client, clock }: RecoveryDeps,
  { without, patienceMs }: RecoveryOptions,
  find: () => Promise<{ name: string; address?: string }[]>,
  missed: (survivors: Survivors) => string[] | undefined,
): Promise<Survivors> {
  const survivors = new Map<string, Survivor>()
  const ask = async ({ name, address }: { name: string; address?: string }) => {
    if (address && !survivors.has(name))
      survivors.set(name, { ...(await client.ask(address, nodeFacts, '', undefined)), address })
  }
  for (const end = clock.monotonic() + patienceMs; ; await sleep(clock, ASK_AGAIN_MS)) {
    await Promise.allSettled((await find()).map(ask))
    if (missed(survivors)?.every(node => without.includes(node)) || clock.monotonic() > end) return survivors
  }
}

/**
 * Records which process of a storage node owns each partition, and routes calls to it. The main process owns every
 * partition that it has not given to a child, and relays calls that were not sent to the child directly.
 *
 * INV-N1  A process adopts a partition only after its previous owner has closed the file or has ended.
 */

import { withTimeout } from '../../base/async/timeout.ts'
import type { Clock } from '../../base/clock.ts'
import type { Connection } from '../../cluster/rpc/connection.ts'
import type { Codec, Method } from '../../cluster/rpc/method.ts'
import { report, standings } from '../../cluster/rpc/methods/replicas.ts'
import { type AnyMethod, METHODS } from '../../cluster/rpc/methods.ts'

/** A call to the whole node is answered without a child that takes longer than this. */
const ANSWER_MS = 800

/** See the methods of `PartitionHost`. */
export type Owner = { release(partition: string): Promise<boolean>; adopt(partitions: string[]): Promise<void> }

const undecoded: Codec<Buffer> = { write: (out, bytes) => out.raw(bytes), read: fields => fields.rest() }

export class PartitionOwners {
  readonly #main: Owner
  readonly #clock: Clock
  readonly #children = new Map<Owner, Pick<Connection, 'ask'>>()
  /** The partitions that children own. */
  readonly #owners = new Map<string, Owner>()
  readonly #relayed = new Map([...METHODS].map(([name, method]) => [name, this.#relay(method)]))
  readonly #nodeWide = new Map([
    this.#combined(
      report,
      () => [...this.#children.keys()],
      // A partition that moves during the call can be reported twice.
      parts => [...new Map(parts.flat().map(replica => [replica.partition, replica])).values()],
    ),
    this.#combined(
      standings,
      partitions => partitions.flatMap(partition => this.#owners.get(partition) ?? []),
      parts => new Map(parts.flatMap(part => [...part])),
    ),
  ])
  #isStopped = false

  constructor(main: Owner, clock: Clock) {
    this.#main = main
    this.#clock = clock
  }

  add(child: Owner, connection: Pick<Connection, 'ask'>): void {
    this.#children.set(child, connection)
  }

  /** Returns the partitions of a child that has ended to the main process. */
  async remove(child: Owner): Promise<void> {
    const partitions = this.partitionsOf(child)
    this.#children.delete(child)
    for (const partition of partitions) this.#owners.delete(partition)
    if (!this.#isStopped) await this.#main.adopt(partitions)
  }

  /** After this call, no process adopts a partition. */
  stop(): void {
    this.#isStopped = true
  }

  ownerOf(partition: string): Owner {
    return this.#owners.get(partition) ?? this.#main
  }

  partitionsOf(child: Owner): string[] {
    return [...this.#owners].flatMap(([partition, owner]) => (owner === child ? partition : []))
  }

  /** Moves a partition, unless its owner refuses. Errors: a child has ended, which `remove` then handles. */
  async move(partition: string, to: Owner): Promise<void> {
    const from = this.ownerOf(partition)
    if (this.#isStopped || from === to || !(await from.release(partition))) return
    if (this.#isStopped || this.ownerOf(partition) !== from) return
    if (this.#children.has(to)) this.#owners.set(partition, to)
    else this.#owners.delete(partition)
    await this.ownerOf(partition).adopt([partition])
  }

  /** Returns the method that answers a call: in this process, in a child, or in several of them. */
  methodFor(name: string, partition: string): AnyMethod | undefined {
    if (this.#owners.size === 0) return METHODS.get(name)
    return this.#nodeWide.get(name) ?? (this.#owners.has(partition) ? this.#relayed : METHODS).get(name)
  }

  #relay({ name, repeatable }: AnyMethod): AnyMethod {
    const method: Method<Buffer, Buffer> = {
      name,
      repeatable,
      ask: undecoded,
      answer: undecoded,
      call: (_, partition, request) => this.#children.get(this.ownerOf(partition))!.ask(method, partition, request),
    }
    return method as AnyMethod
  }

  #combined<A, R>(
    method: Method<A, R>,
    childrenFor: (request: A) => Owner[],
    combine: (parts: R[]) => R,
  ): [string, AnyMethod] {
    const call: Method<A, R>['call'] = async (here, partition, request) => {
      const ask = (child: Owner) =>
        withTimeout(this.#clock, ANSWER_MS, this.#children.get(child)!.ask(method, partition, request))
      const answers = await Promise.allSettled([...new Set(childrenFor(request))].map(ask))
      const parts = answers.flatMap(answer => (answer.status === 'fulfilled' ? [answer.value] : []))
      return combine([...parts, await method.call(here, partition, request)])
    }
    return [method.name, { ...method, call } as AnyMethod]
  }
}

/** Limits the connections that have not logged in. They belong to no account yet, so the limits apply per address. */
import type { Socket } from 'node:net'
import type { Clock } from '../../../base/clock.ts'
import { BoundedCache } from '../../../base/collections/bounded-cache.ts'
import type { Pacer } from '../../../base/load/pacer.ts'
import { fullPacer } from './account.ts'
import { GUESTS } from './core/limits.ts'

type Guest = { socket: Socket; cancelTimer(): void }

export class Guests {
  /** The connections that were closed because of a limit. */
  dropped = 0
  readonly #clock: Clock
  readonly #attempts = new BoundedCache<Pacer>(GUESTS.total)
  /** The guests of each address by their ports, oldest first. */
  readonly #byAddress = new Map<string, Map<string, Guest>>()
  #count = 0

  constructor(clock: Clock) {
    this.#clock = clock
  }

  /**
   * Returns false if it has closed the socket. If there are too many guests, the address with the most loses its
   * oldest, so idle sockets cannot keep others out.
   */
  admit(socket: Socket): boolean {
    const [address, ports] = idOf(socket)
    const { perAddressAndSecond, burstMs } = GUESTS
    const attempts =
      this.#attempts.get(address) ?? this.#attempts.put(address, fullPacer(this.#clock, perAddressAndSecond, burstMs))
    if (attempts.waitMs > 0) {
      this.#drop(socket)
      return false
    }
    attempts.charge(1, burstMs)
    const guests = this.#byAddress.get(address) ?? new Map<string, Guest>()
    this.#remove(address, ports)
    guests.set(ports, { socket, cancelTimer: this.#clock.after(GUESTS.loginMs, () => this.#drop(socket)) })
    this.#byAddress.set(address, guests)
    this.#count += 1
    socket.once('close', () => guests.get(ports)?.socket === socket && this.#remove(address, ports))
    if (guests.size > GUESTS.perAddress) this.#dropOldest([address, guests])
    else if (this.#count > GUESTS.total)
      this.#dropOldest([...this.#byAddress].reduce((most, each) => (each[1].size > most[1].size ? each : most)))
    return true
  }

  /** The client has logged in. `socket` may be the TLS socket around the admitted one. */
  release(socket: Socket): void {
    this.#remove(...idOf(socket))
  }

  closeAll(): void {
    for (const guests of this.#byAddress.values()) for (const { socket } of guests.values()) socket.destroy()
  }

  #dropOldest([address, guests]: [string, Map<string, Guest>]): void {
    const [ports, { socket }] = guests.entries().next().value!
    this.#remove(address, ports)
    this.#drop(socket)
  }

  #drop(socket: Socket): void {
    this.dropped += 1
    socket.destroy()
  }

  #remove(address: string, ports: string): void {
    const guests = this.#byAddress.get(address)
    guests?.get(ports)?.cancelTimer()
    if (guests?.delete(ports)) this.#count -= 1
    if (guests?.size === 0) this.#byAddress.delete(address)
  }
}

function idOf({ remoteAddress = '', remotePort, localAddress }: Socket): [address: string, ports: string] {
  return [remoteAddress, `${remotePort} ${localAddress}`]
}

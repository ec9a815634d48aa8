/**
 * Remembers which pages and rows were read so lately that they are still in memory. They are used at once even in a
 * cold file, so they never wait behind uncached ones. A wrong guess costs time, but changes no answer.
 */
import { totalmem } from 'node:os'
import { PAGE_SIZE } from '../layout/keyed-rows.ts'

/** A slot holds 24 bits of a fingerprint and the number of its generation. The table takes 4 MiB. */
const SLOTS = 2 ** 20
const GENERATIONS = 256
/** A generation ends when the process has read and written this share of its memory, or after MAX_AGE_MS. */
const MEMORY_SHARE = 1 / 16
const MAX_BYTES = 256 * 1024 * 1024
const MAX_AGE_MS = 30_000
const CHECK_MS = 100
const AGES = ['new', 'old'] as const

export interface Recent {
  /** `fingerprint` is a 32-bit hash. It is `new` in the generation in which it was added, and `old` in the next one. */
  ageOf(fingerprint: number): 'new' | 'old' | undefined
  add(fingerprint: number): void
  /** Returns how many of `pages` may be read in advance. Together, such reads fill one generation at most. */
  grant(pages: number): number
  /** Forgets everything, because the system has evicted more than was expected. */
  clear(): void
}

export class RecentReads implements Recent {
  readonly #transferred: () => number
  readonly #bytesPerGeneration: number
  #slots: Int32Array | undefined
  #generation = 2
  #endsAtBytes = 0
  #endsAtMs = 0
  #nextCheck = 0
  #grantedBytes = 0

  /** `transferred` counts the bytes that have passed through the system's cache. */
  constructor(transferred = deviceBytes, memory = Math.min(process.constrainedMemory() || totalmem(), totalmem())) {
    this.#transferred = transferred
    this.#bytesPerGeneration = Math.min(MAX_BYTES, memory * MEMORY_SHARE)
  }

  ageOf(fingerprint: number): 'new' | 'old' | undefined {
    if (!this.#slots) return undefined
    this.#age()
    const slot = this.#slots[fingerprint & (SLOTS - 1)]!
    return slot >>> 8 === fingerprint >>> 8 ? AGES[this.#generation - (slot & 0xff)] : undefined
  }

  add(fingerprint: number): void {
    if (!this.#slots) {
      this.#slots = new Int32Array(SLOTS)
      this.#age()
    }
    this.#slots[fingerprint & (SLOTS - 1)] = (fingerprint & ~0xff) | this.#generation
  }

  grant(pages: number): number {
    this.#age()
    const granted = Math.min(pages, Math.floor((this.#bytesPerGeneration - this.#grantedBytes) / PAGE_SIZE))
    this.#grantedBytes += granted * PAGE_SIZE
    return granted
  }

  clear(): void {
    this.#advance(2)
  }

  #age(): void {
    const now = performance.now()
    if (now < this.#nextCheck) return
    this.#nextCheck = now + CHECK_MS
    const bytes = this.#transferred()
    const overdue = Math.max(
      (bytes - this.#endsAtBytes) / this.#bytesPerGeneration,
      (now - this.#endsAtMs) / MAX_AGE_MS,
    )
    if (overdue < 0) return
    this.#advance(overdue < 1 ? 1 : 2)
    this.#endsAtBytes = bytes + this.#bytesPerGeneration
    this.#grantedBytes = 0
    this.#endsAtMs = now + MAX_AGE_MS
  }

  #advance(generations: number): void {
    this.#generation += generations
    if (this.#generation < GENERATIONS) return
    this.#slots?.fill(0)
    this.#generation = 2
  }
}

function deviceBytes(): number {
  const { fsRead, fsWrite } = process.resourceUsage()
  return (fsRead + fsWrite) * 512
}

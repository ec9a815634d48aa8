/** The controller's verdict on the symptoms. It is one record, so that every process sees the same verdict. */
import { IMPAIRMENTS } from '../../../ports/metadata/keys.ts'
import { WatchedMap } from '../../../ports/metadata/watched-map.ts'
import type { Sign } from './symptoms.ts'

/**
 * - A sign: the storage node itself is impaired.
 * - `link`: the node is sound, but some API servers cannot call it.
 * - `isolation`: an API server cannot call most nodes.
 */
export type Cause = Sign | 'link' | 'isolation'

export type Impairment = {
  /** The name of a storage node or, for `isolation`, of an API server. */
  name: string
  cause: Cause
  /**
   * - `marked`: it has the symptom, and gives its leaderships away.
   * - `recovering`: the symptom has ended, and the mark ends after `holdMs`.
   * - `tolerated`: it has the symptom, but keeps its leaderships, because too few peers are better.
   */
  state: 'marked' | 'recovering' | 'tolerated'
  holdMs: number
  /** The API servers that cannot call the node, for `link`. */
  servers?: string[]
}

export class Impairments extends WatchedMap<Impairment[]> {
  constructor() {
    super(IMPAIRMENTS)
  }

  get all(): Impairment[] {
    return this.get('') ?? []
  }

  /** Tells whether the node itself is marked and still has its symptom. */
  isSick(node: string): boolean {
    return this.size > 0 && unfitnessOf(this.all, node) === UNFITNESS.sick
  }

  isIsolated(server: string): boolean {
    return this.all.some(({ name, cause, state }) => name === server && cause === 'isolation' && state === 'marked')
  }
}

/** Leadership moves only to a node with a lower value. */
export const UNFITNESS = { none: 0, recovering: 1, unreachable: 2, sick: 3 }

export function unfitnessOf(impairments: Impairment[], node: string): number {
  const values = impairments.map(({ name, cause, state }) => {
    if (name !== node || state === 'tolerated' || cause === 'isolation') return UNFITNESS.none
    if (state === 'recovering') return UNFITNESS.recovering
    return cause === 'link' ? UNFITNESS.unreachable : UNFITNESS.sick
  })
  return Math.max(UNFITNESS.none, ...values)
}

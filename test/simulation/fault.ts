/** A fault defines how it is drawn, started, ended and described. */
import type { Random } from '../../scripts/harness/random.ts'
import type { FaultKind } from './faults.ts'
import type { Setup } from './script.ts'
import type { World } from './world.ts'

/** `at`: milliseconds after the clients have begun; `ms`: how long it lasts. */
export type FaultStep = { at: number; ms: number; kind: FaultKind; node?: string; other?: string; amount?: number }

export type Params = { choices: Random; setup: Setup; node: string; other: string; server: string }

export type Fault = {
  draw(params: Params): Partial<FaultStep>
  begin(world: World, step: FaultStep): void
  end?(world: World, step: FaultStep): void
  say(step: FaultStep): string
  /** Tells whether a cluster with this setup can survive the fault. */
  bearable?(setup: Setup): boolean
  /** The maximum number of occurrences per run that a cluster must survive. */
  atMost?: number
}

export function seconds(ms: number): string {
  return Math.abs(ms) < 1000 ? `${ms} ms` : `${(ms / 1000).toFixed(1)} s`
}

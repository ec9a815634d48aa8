/** What the crash campaign asks of a workload. Each step throws at the first violation. */
import type { Random } from '../../../scripts/harness/random.ts'
import type { Api } from './api.ts'
import type { Deployment } from './deployment.ts'

export type Setting = {
  api: Api
  deployment: Deployment
  /** Returns a generator that nobody else uses. */
  newRandom(): Random
}

/** What a workload has done, for example `{ changes: 420 }`. */
export type Counts = Record<string, number>

/** The steps of a round are listed in their order. All workloads take each step at the same time. */
export type Workload = {
  /** Runs while no process is killed, and before any workload begins its `work`. */
  prepare?(round: number): Promise<void>
  /** Sends requests until it is cut off, or until `isOver`, which is when the killed processes serve again. */
  work(isOver: () => boolean): Promise<void>
  /** Resolves at a moment at which a kill is hard on this workload. The workloads take turns to choose it. */
  moment(): Promise<void>
  /** Checks what has survived the kill. */
  check?(): Promise<void>
  /** Makes the checks that follow the last round. */
  finish(): Promise<Counts>
  /** Ends what runs in the background, also after a failure. */
  close?(): Promise<void>
}

/** The limit of each wait for the server. It is far above the usual times, because six workloads share the machine. */
export const PATIENCE_MS = 120_000

/** The records of parallel jobs, and the errors that they carry from a part to the controller. */
import type { Signal } from '../../../base/async/signal.ts'
import { JOB_CLAIMS, JOB_PARTS } from '../../../ports/metadata/keys.ts'
import { causeOf } from '../job-runner.ts'

/** One step of a job. Its parts can run at the same time, on any API server. */
export type JobStep<Plan = unknown> = {
  /** It selects the work of the parts. An attempt has each step only once. */
  name: string
  plan: Plan
  /** The relative sizes of the parts. */
  weights: number[]
  /** The progress of the whole job at the beginning and the end of the step. */
  span: [from: number, to: number]
  /** With it, the controller's task runs the parts *inline*, one after the other, and nothing of the step is stored. */
  inline?: PartWork
  /** The parts of the next step that may begin during this one. They get this step's plan. */
  ahead?: NextStep
}

type NextStep = Omit<JobStep, 'plan' | 'inline' | 'ahead'> & PartOrder

/**
 * `groups` has the group of each part of the current step. `after` has, for each part of the next step, the groups whose
 * parts must be done before it begins. Listing those parts instead could make the record too large.
 */
export type PartOrder = { groups: number[]; after: number[][] }

/** With `isLocal`, the parts need folders that only the controller may have. */
export type StepRecord = JobStep & { isLocal: boolean }

/** A part that has not begun has no record. One with an `error` waits until the controller has seen that. */
export type PartRecord<State = unknown> = { state?: State; share: number; isDone?: true; error?: RecordedError }

type RecordedError = { class?: string; message: string }

export type Part<Plan, State> = {
  attempt: string
  number: number
  plan: Plan
  /** The last checkpoint of an earlier run. */
  state: State | undefined
  signal: Signal
  /** Whether the last checkpoint is old enough for another one. */
  isSaveDue(): boolean
  /** Saves a checkpoint and the finished share of the part. Errors: Aborted if another server has the part by now. */
  save(state: State, share: number): Promise<void>
}

/** Runs a part to its end, and returns its final state. Another run may overlap with it, or repeat some of its work. */
export type PartWork = (part: Part<never, never>) => Promise<unknown>

export type ErrorClass = abstract new (...args: never[]) => Error

/** Without a step or a number, the result is a prefix. */
export function partName(attempt: string, step?: string, number?: number): string {
  return step === undefined ? `${attempt}/` : `${attempt}/${step}/${number ?? ''}`
}

export const partKey = (name: string) => JOB_PARTS + name
export const claimKey = (name: string) => JOB_CLAIMS + name

const MAX_MESSAGE_LENGTH = 2000

/** The error keeps the first of `classes` that it has. */
export function recordError(error: unknown, classes: ErrorClass[]): RecordedError {
  const message = causeOf(error).slice(0, MAX_MESSAGE_LENGTH).toWellFormed()
  return { class: classes.find(known => error instanceof known)?.name, message }
}

export function errorOf({ class: name, message }: RecordedError, classes: ErrorClass[]): Error {
  const error: Error = Reflect.construct(Error, [message], classes.find(known => known.name === name) ?? Error)
  return name ? Object.assign(error, { name }) : error
}

/** The options of `tavola copy`. docs/use/moving.md describes them. */
import type { EndpointOptions } from '../endpoint.ts'

/** The settings of a table that can be left out, by their names on the command line. */
export const OPTIONAL_SETTINGS = ['stream', 'ttl', 'recovery', 'tags', 'policy', 'scaling', 'protection'] as const

export type OptionalSetting = (typeof OPTIONAL_SETTINGS)[number]

export type TableNames = { source: string; target: string }

export type CopyOptions = {
  tables: TableNames[]
  from: EndpointOptions
  to: EndpointOptions
  /** The folder in which the progress is kept. */
  state: string
  follow?: boolean
  /** It needs `follow`. */
  switch?: boolean
  denyWrites?: boolean
  /** The switch trusts a quiet stream, even if it cannot prove that it has read all of it. */
  skipComparison?: boolean
  /** With `follow`, the tables are compared once the copy has caught up. Without it, they are only compared. */
  verify?: boolean
  overwrite?: boolean
  dryRun?: boolean
  skipExpired?: boolean
  without?: OptionalSetting[]
  /** The resource policy is also copied to a table of another account. */
  withPolicy?: boolean
  /** Capacity units per second and table. */
  readCapacity?: number
  writeCapacity?: number
  segments: number
  concurrency: number
  quietSeconds: number
}

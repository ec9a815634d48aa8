/** Everything that must pass before a release. Each part has a name and the arguments of `npm run`. */
import { OWN_FILES } from '../choices/own-files.ts'
import { LONG_SUITES, MAIN_SUITES } from '../choices/suites.ts'
import { LONG_RUNS } from './long-runs.ts'

export type Parts = Record<string, string>

/** A part that takes longer fails. Divide it instead of raising this limit. */
export const PART_MINUTES = 30

/** A suite is expected to take this long until it has passed once. */
const SUITE_MINUTES = 4
const LONG_SUITE_MINUTES = 9

function suites(choices: object): Parts {
  return Object.fromEntries(Object.keys(choices).map(name => [name, `suite -- ${name}`]))
}

/** `.ci/run` and the workflow `test.yaml` run these parts. */
export const CI_PARTS: Parts = { test: 'test', ...suites(MAIN_SUITES) }

/** The workflow `campaigns.yaml` runs these parts. */
export const LONG_PARTS: Parts = {
  ...suites(LONG_SUITES),
  ...Object.fromEntries(Object.entries(LONG_RUNS).map(([part, [command]]) => [part, command])),
}

export const PARTS: Parts = { ...CI_PARTS, ...LONG_PARTS }

export function expectedMinutesOf(part: string): number {
  return LONG_RUNS[part]?.[1] ?? (part in LONG_SUITES ? LONG_SUITE_MINUTES : SUITE_MINUTES)
}

/** Returns the paths whose change makes CI run this part, if CI does not always run it. */
export function ownFilesOf(part: string): string[] | undefined {
  return OWN_FILES[part]
}

/** What the tests of the simulations assert about seeds and planted bugs. */
import type { ExecutionContext } from 'ava'
import { campaign } from './campaign.ts'
import { findPlant, type Selection } from './scenarios.ts'

/** Changes to the server change which seeds expose a bug, so the search may go far beyond its usual few seeds. */
const SEARCHED_SEEDS = 400

/** Asserts that exactly `seeds` seeds run, and that all pass. */
export async function passSeeds(t: ExecutionContext, size: Selection['size'], from: number, seeds: number) {
  const result = await campaign({ size, from, seeds, report: () => {} })
  const flag = size === 'long' ? '' : ` --${size}`
  t.deepEqual(
    result.failures.map(({ seed, failure }) => `npm run simulate -- --seed ${seed}${flag} # ${failure}`),
    [],
  )
  t.is(result.seeds, seeds)
}

export async function catchPlant(t: ExecutionContext, size: Selection['size'], plant: string) {
  const caught = await findPlant({ size, plant }, SEARCHED_SEEDS, t.log)
  t.truthy(caught, `none of ${SEARCHED_SEEDS} seeds fails for the reason of ${plant}`)
  t.log(`${caught!.name}: ${caught!.failure.split('\n')[0]!.slice(0, 200)}`)
}

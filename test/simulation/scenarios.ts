/** The kinds of runs behind one interface, for campaigns and the command line. */
import { say } from './describe-script.ts'
import { drawScript, type SizeName } from './draw.ts'
import { PLANTS, type Plant } from './plants.ts'
import { REGION_PLANTS } from './regions/plants.ts'
import { runRegions } from './regions/run.ts'
import { drawRegions, type RegionsScript } from './regions/script.ts'
import { REVERT_PLANTS } from './reverts/plants.ts'
import { runRevert } from './reverts/run.ts'
import { drawRevert, type RevertScript } from './reverts/script.ts'
import { type RunOptions, type RunResult, runSoon } from './run.ts'
import type { Script } from './script.ts'
import { UPGRADE_PLANTS } from './upgrades/plants.ts'
import { runUpgrade } from './upgrades/run.ts'
import { drawUpgrade, type UpgradeScript } from './upgrades/script.ts'

export type Selection = {
  size: SizeName | 'regions' | 'reverts' | 'upgrades'
  requests?: number
  hidden?: boolean
  plant?: string
}

export type Shrinkable = { seed: number; steps: unknown[]; faults: unknown[] }

export type Scenario<S extends Shrinkable = Shrinkable> = {
  plants: Record<string, Plant<string>>
  draw(seed: number): S
  run(script: S, options?: RunOptions): Promise<RunResult>
  say(script: S): string
}

/** With a plant, the scripts favour what exposes it. The caller installs the plant. */
export function scenarioOf({ size, requests, hidden, plant = '' }: Selection): Scenario {
  if (size === 'regions') {
    const draw = (seed: number) => drawRegions(seed, REGION_PLANTS[plant]?.often)
    return { plants: REGION_PLANTS, draw, run: runRegions, say: JSON.stringify } as Scenario<RegionsScript>
  }
  if (size === 'reverts')
    return { plants: REVERT_PLANTS, draw: drawRevert, run: runRevert, say: JSON.stringify } as Scenario<RevertScript>
  if (size === 'upgrades')
    return {
      plants: UPGRADE_PLANTS,
      draw: drawUpgrade,
      run: runUpgrade,
      say: JSON.stringify,
    } as Scenario<UpgradeScript>
  const draw = (seed: number) => drawScript(seed, { size, requests, hidden, often: PLANTS[plant]?.often })
  return { plants: PLANTS, draw, run: runSoon, say } as Scenario<Script>
}

/**
 * Every change of the server changes the schedules, but not the scripts. A script that has exposed a rare bug once is far
 * more likely to do so again than a new one, so the search first gives it this many schedules.
 */
const SCHEDULES = 25

/**
 * Makes up to `runs` runs with a plant, and returns the first that fails for the plant's own reason. `report` gets other
 * failures. Errors: that run also fails without the plant.
 */
export async function findPlant(
  selection: Selection & { plant: string },
  runs: number,
  report: (line: string) => void,
) {
  const { plants, draw, run } = scenarioOf(selection)
  const { plant, caughtBy, needs, firstSeed } = plants[selection.plant]!
  function* attempts() {
    if (firstSeed !== undefined) for (let shift = 0; shift < SCHEDULES; shift++) yield { seed: firstSeed, shift }
    for (let seed = (firstSeed ?? 0) + 1; ; seed++)
      if (!needs || (draw(seed) as Script).setup[needs]) yield { seed, shift: 0 }
  }
  for (const { seed, shift } of attempts().take(runs)) {
    const name = shift === 0 ? `seed ${seed}` : `seed ${seed} with the schedule of ${seed + shift}`
    const script = () => ({ ...draw(seed), seed: seed + shift })
    const takeOut = plant()
    const { failures } = await run(script()).finally(takeOut)
    const failure = failures.find(text => caughtBy.test(text))
    if (failure === undefined) {
      if (failures.length > 0) report(`${name} fails for another reason: ${failures[0]!.slice(0, 300)}`)
      continue
    }
    const [own] = (await run(script())).failures
    if (own !== undefined) throw new Error(`The run of ${name} also fails without ${selection.plant}: ${own}`)
    return { name, failure }
  }
  return undefined
}

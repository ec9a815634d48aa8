import test from 'ava'
import { commitSeed } from '../../../scripts/harness/commit-seed.ts'
import { catchPlant, passSeeds } from '../assertions.ts'
import { UPGRADE_PLANTS } from './plants.ts'

test.serial('6 upgrades lose no write, and lock out the process that missed them', t =>
  passSeeds(t, 'upgrades', commitSeed(), 6),
)

for (const name of Object.keys(UPGRADE_PLANTS))
  test.serial(`${name} is caught in an upgrade`, t => catchPlant(t, 'upgrades', name))

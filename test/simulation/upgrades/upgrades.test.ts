import test from 'ava'
import { commitSeed } from '../../../scripts/harness/commit-seed.ts'
import { passSeeds } from '../assertions.ts'

test.serial('6 upgrades lose no write, and lock out the process that missed them', t =>
  passSeeds(t, 'upgrades', commitSeed(), 6),
)

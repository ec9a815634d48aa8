/** Each commit tries other seeds. A failure prints the command that repeats its run. */
import test from 'ava'
import { commitSeed } from '../../../scripts/harness/commit-seed.ts'
import { passSeeds } from '../assertions.ts'

const FIRST = commitSeed()

test.serial(`20 seeds from ${FIRST} pass`, t => passSeeds(t, 'long', FIRST, 20))

test.serial(`4 short seeds from ${FIRST} pass`, t => passSeeds(t, 'short', FIRST, 4))

test.serial(`three regions converge with 3 seeds from ${FIRST}`, t => passSeeds(t, 'regions', FIRST, 3))

test.serial(`3 reverts from ${FIRST} agree with the model`, t => passSeeds(t, 'reverts', FIRST, 3))

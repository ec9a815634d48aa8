import test from 'ava'
import { passSeeds } from '../assertions.ts'

test.serial('100 seeds from 101 pass', t => passSeeds(t, 'long', 101, 100))

test.serial('8 seeds from 1 pass', t => passSeeds(t, 'long', 1, 8))

test.serial('32 short seeds pass', t => passSeeds(t, 'short', 1008, 32))

test.serial('three regions converge in one run of each theme', t => passSeeds(t, 'regions', 1, 11))

test.serial('20 reverts agree with the model', t => passSeeds(t, 'reverts', 1, 20))

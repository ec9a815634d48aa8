import test from 'ava'
import { passSeeds } from '../assertions.ts'

for (const from of [101, 201]) test.serial(`100 seeds from ${from} pass`, t => passSeeds(t, 'long', from, 100))

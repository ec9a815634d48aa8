import test from 'ava'
import { catchPlant } from '../assertions.ts'
import { PLANTS } from '../plants.ts'
import { REGION_PLANTS } from '../regions/plants.ts'
import { REVERT_PLANTS } from '../reverts/plants.ts'
import { UPGRADE_PLANTS } from '../upgrades/plants.ts'

for (const name of Object.keys(PLANTS)) test.serial(`${name} is caught`, t => catchPlant(t, 'long', name))

for (const name of Object.keys(REGION_PLANTS))
  test.serial(`${name} is caught in three regions`, t => catchPlant(t, 'regions', name))

for (const name of Object.keys(REVERT_PLANTS))
  test.serial(`${name} is caught in a revert`, t => catchPlant(t, 'reverts', name))

for (const name of Object.keys(UPGRADE_PLANTS))
  test.serial(`${name} is caught in an upgrade`, t => catchPlant(t, 'upgrades', name))

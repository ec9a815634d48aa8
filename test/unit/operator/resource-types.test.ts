import { readFileSync } from 'node:fs'
import test from 'ava'
import { SPEC_TYPES, specTypes } from '../../helpers/resource-types.ts'

test('the types of the specs agree with the definitions of the resources', async t => {
  t.is(readFileSync(SPEC_TYPES, 'utf8'), await specTypes(), 'node test/helpers/resource-types.ts')
})

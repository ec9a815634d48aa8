/** The filters of triggers during and after an upgrade. */
import test from 'ava'
import { filtersOf } from '../../../server/services/triggers/api/filters.ts'
import { World } from './fixtures.ts'

/** Earlier releases accepted this, although its first alternative never matches. */
const STORED = '{"$or":[{"dynamodb":{"Keys":{"id":{"N":[{"numeric":[">",1]}]}}}},{"eventName":["INSERT"]}]}'

const criteria = (Pattern: string) => ({ Filters: [{ Pattern }] })

test('a stored pattern that is now refused keeps delivering', async t => {
  const world = new World()
  world.addTable('orders', 1, 3)
  await world.setTrigger('orders', {}, { filters: [STORED] })
  await world.start()
  await world.clock.advance(2000)
  t.is(world.calls.length, 3)
})

test('an update may repeat a stored pattern that is now refused', t => {
  t.deepEqual(filtersOf(criteria(STORED), [STORED]), [STORED])
  t.throws(() => filtersOf(criteria(STORED), []), { message: /can never match/ })
})

import test from 'ava'
import { randomOf } from '../../../scripts/harness/random.ts'
import { listAfter } from '../../../server/ports/objects/ordered-listing.ts'
import { AwkwardStore } from '../../helpers/awkward-objects.ts'

test('each name after the position is listed once and in order, however few may be held', async t => {
  for (let seed = 0; seed < 30; seed++) {
    const random = randomOf(90, seed)
    const draw = () =>
      `in/${Array.from({ length: random.between(1, 5) }, () => random.pick(['a', 'b', 'c/c'])).join('')}`
    const names = [...new Set(Array.from({ length: 30 }, draw))].sort()
    const store = new AwkwardStore(seed)
    for (const name of [...names, 'out']) await store.put(name, Buffer.of(1))
    const after = random.pick(['', draw(), random.pick(names)])
    const listed = await Array.fromAsync(listAfter(store, 'in/', after, random.pick([1, 4, 100])), ({ name }) => name)
    t.deepEqual(
      listed,
      names.filter(name => name > after),
    )
  }
})

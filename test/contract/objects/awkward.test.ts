import test from 'ava'
import { AwkwardBuckets, AwkwardStore } from '../../helpers/awkward-objects.ts'
import { objectsContract } from './contract.ts'

objectsContract(
  async () => {
    const objects = new AwkwardStore()
    return { objects, buckets: new AwkwardBuckets(), reopen: () => objects }
  },
  { anyBucket: true },
)

test('each listing has another order, which the seed decides', async t => {
  const orders = async (seed: number) => {
    const objects = new AwkwardStore(seed)
    for (const name of 'abcdefgh') await objects.put(name, Buffer.of(1))
    const order = async () => (await Array.fromAsync(objects.list(''), ({ name }) => name)).join('')
    return [await order(), await order()]
  }
  t.deepEqual(await orders(1), await orders(1))
  t.is(new Set([...(await orders(1)), ...(await orders(2))]).size, 4)
})

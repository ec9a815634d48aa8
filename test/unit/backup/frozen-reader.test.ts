import { zstdDecompressSync } from 'node:zlib'
import test from 'ava'
import { NEVER_ABORTED } from '../../../server/base/async/signal.ts'
import { systemClock } from '../../../server/base/clock.ts'
import { WorkLost } from '../../../server/engine/detached/errors.ts'
import { type ObjectRequest, readObject } from '../../../server/engine/detached/frozen.ts'
import { frozenReader } from '../../../server/services/backup/snapshots/frozen-reader.ts'
import fc from '../../helpers/fast-check.ts'
import { memoryStore } from '../../helpers/stores.ts'

type Node = 'current' | 'lost'

async function read(hashes: number[], kinds: Node[], stripes: number, objectBytes: number) {
  const store = memoryStore()
  store.writer.transaction(() => {
    store.writer.saveState({ ...store.reader.state(), chain: 'chain' })
    for (const [number, hash] of hashes.entries()) {
      const key = Buffer.alloc(5, number)
      key.writeUInt32BE(hash)
      store.writer.put(key, { json: String(number), size: 10 }, undefined)
    }
  })
  const calls = kinds.map(() => 0)
  const detachedOn = (node: string) => ({
    async readObject(request: ObjectRequest) {
      const kind = kinds[Number(node)]
      calls[Number(node)]! += 1
      if (kind === 'lost') throw new WorkLost('the copy is gone')
      return readObject(store, request, objectBytes)
    },
  })
  const nodes = Object.keys(kinds)
  const parts = [{ partition: 'p', start: 0, scanned: 0, from: 0, to: 2 ** 32, nodes, stripes }]
  const part = { attempt: 'a', number: 0, plan: { tableId: 't', prefix: '', parts }, signal: NEVER_ABORTED }
  const next = frozenReader(part as never, { leaders: { detachedOn }, clock: systemClock } as never)
  let [text, after] = ['', undefined as string | undefined]
  do {
    const object = await next(after)
    text += zstdDecompressSync(object.bytes)
    after = object.next
  } while (after !== undefined)
  return { numbers: text.split('\n').slice(0, -1).map(Number), calls }
}

test('every row is read once and in order, whatever the stripes and the nodes', async t => {
  const hash = fc.oneof(fc.nat(2 ** 32 - 2), fc.constantFrom(0, 2 ** 30, 2 ** 31 - 1, 2 ** 31, 2 ** 32 - 2))
  const kinds = fc.array(fc.constantFrom<Node>('current', 'lost'), { minLength: 1, maxLength: 2 })
  const property = fc.asyncProperty(
    fc.array(hash, { maxLength: 40, size: 'max' }).map(hashes => hashes.sort((a, b) => a - b)),
    kinds.filter(all => all.some(kind => kind !== 'lost')),
    fc.integer({ min: 1, max: 12 }),
    fc.integer({ min: 1, max: 100 }),
    async (hashes, ...rest) => void t.deepEqual((await read(hashes, ...rest)).numbers, [...hashes.keys()]),
  )
  await fc.assert(property, { numRuns: 200 })
})

test('the copies share the stripes, and none is read twice', async t => {
  const hashes = Array.from({ length: 16 }, (_, at) => at * 2 ** 28)
  t.deepEqual((await read(hashes, ['current', 'current'], 8, 1000)).calls, [4, 4])
})

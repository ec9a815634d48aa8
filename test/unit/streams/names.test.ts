/** Shards, sequence numbers, iterators. */
import test from 'ava'
import type { StreamRecord } from '../../../server/cluster/state/tables/table-streams.ts'
import { iteratorText, parseIterator } from '../../../server/services/streams/iterator.ts'
import { changeNames, sequenceAt, sequenceText, shardsOf } from '../../../server/services/streams/shards.ts'
import fc from '../../helpers/fast-check.ts'
import { cut, table } from '../cluster/fixtures.ts'

const uuid = fc.uuid()
const sequence = fc.bigInt(0n, 2n ** 63n - 1n)

test('sequence numbers are ordered, equally long and unique across partitions', t => {
  fc.assert(
    fc.property(uuid, uuid, sequence, sequence, (one, other, a, b) => {
      const [textA, textB] = [sequenceText(one, a), sequenceText(one, b)]
      t.regex(textA, /^\d{34}$/)
      t.is(BigInt(textA) < BigInt(textB), a < b)
      t.is(textA < textB, a < b)
      if (one.slice(0, 11) !== other.slice(0, 11)) t.not(sequenceText(other, a), textA)
    }),
  )
})

test('a sequence number resolves to its own position or the next possible one', t => {
  fc.assert(
    fc.property(uuid, sequence, fc.bigInt(1n, 10n ** 13n - 1n), (partition, sequence, little) => {
      const text = sequenceText(partition, sequence)
      t.is(sequenceAt(partition, text, false), sequence)
      t.is(sequenceAt(partition, text, true), sequence + 1n)
      for (const after of [false, true]) {
        t.is(sequenceAt(partition, String(BigInt(text) + little), after), sequence + 1n)
        t.is(sequenceAt(partition, String(BigInt(text) - little), after), sequence)
      }
    }),
  )
})

const eventId = (partition: string, sequence: bigint) => changeNames(partition).eventId(sequence)
const sequenceOf = (partition: string, id: string) => changeNames(partition).sequenceOf(id)

test('event ids have 32 digits, are unique and are parsed only by their partition', t => {
  const partitions = fc.uniqueArray(uuid, { minLength: 2, maxLength: 2, selector: id => id.slice(0, 18) })
  fc.assert(
    fc.property(partitions, sequence, sequence, ([one, other], a, b) => {
      t.regex(eventId(one!, a), /^[0-9a-f]{32}$/)
      t.not(eventId(one!, a), eventId(other!, a))
      t.is(eventId(one!, a) === eventId(one!, b), a === b)
      t.is(sequenceOf(one!, eventId(one!, a)), a)
      t.is(sequenceOf(other!, eventId(one!, a)), undefined)
    }),
  )
})

test('an iterator is read back as it was written', t => {
  const iterator = fc.record({
    arn: fc.string().filter(text => !text.includes('|')),
    shard: fc.string(),
    from: fc.option(sequence, { nil: undefined }),
    issued: fc.nat(),
  })
  fc.assert(fc.property(iterator, iterator => t.deepEqual(parseIterator(iteratorText(iterator)), iterator)))
})

test('malformed iterators are rejected', t => {
  const base64 = (value: unknown) => Buffer.from(JSON.stringify(value)).toString('base64')
  fc.assert(fc.property(fc.string(), text => t.is(parseIterator(text), undefined)))
  fc.assert(
    fc.property(fc.json(), json => t.is(parseIterator(`a|1|${Buffer.from(json).toString('base64')}`), undefined)),
  )
  for (const fields of [
    ['s', '-1', 1],
    ['s', String(2n ** 63n), 1],
    ['s', '9'.repeat(30), 1],
    ['s', 1, 1],
    [1, '1', 1],
    ['s', '1', 'x'],
    ['s', '1', 1, 1],
  ])
    t.is(parseIterator(`a|1|${base64(fields)}`), undefined, JSON.stringify(fields))
  t.truthy(parseIterator(`a|1|${base64(['s', '1', 1])}`))
})

test('shard ids are stable and differ between streams', t => {
  const record = table({
    partitions: cut(64).map((slice, i) => ({
      ...slice,
      id: `${String(i).padStart(8, '0')}-0000-4000-8000-000000000000`,
    })),
  })
  const stream = (label: string): StreamRecord => ({
    table: record,
    label,
    viewType: 'KEYS_ONLY',
    status: 'ENABLED',
    keySchema: record.keySchema,
    partitions: record.partitions,
  })
  const [one, other] = [shardsOf(stream('2024-01-01T00:00:00.000')), shardsOf(stream('2024-01-01T00:00:00.001'))]
  t.is(new Set([...one, ...other].map(({ id }) => id)).size, 128)
  t.deepEqual(one, shardsOf(stream('2024-01-01T00:00:00.000')))
  for (const { id } of one) t.regex(id, /^shardId-00000001704067200000-[0-9a-f]{16}$/)
})

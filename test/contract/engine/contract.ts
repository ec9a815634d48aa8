/** What every storage engine does. `reopen` is absent for an engine that keeps nothing. */
import test, { type ExecutionContext } from 'ava'
import type { Change, Database, Row, Span } from '../../../server/engine/store/engines/engine.ts'
import { equalLarge } from '../../helpers/equal.ts'
import fc from '../../helpers/fast-check.ts'

export type Subject = { database: Database; reopen?(): Promise<{ database: Database; resident: Row[] }> }

const ALL: Span = { from: 'a', to: 'z' }
/** Some keys share more bytes than the binding of RocksDB takes as a bound. */
const key = fc
  .tuple(
    fc.constantFrom('b', 'c', `c${'\xff'.repeat(2046)}`, `d${'x'.repeat(4094)}`, `d${'x'.repeat(9000)}`),
    fc.string({ unit: fc.constantFrom('\0', '\x01', 'x', '\xff'), maxLength: 3 }),
  )
  .map(parts => parts.join(''))
const value = fc
  .tuple(fc.constantFrom(1, 100, 3000, 70_000), fc.integer({ min: 1, max: 255 }))
  .map(([length, byte]) => Buffer.alloc(length, byte))
const changes = fc.uniqueArray(fc.tuple(key, fc.option(value, { freq: 3 })), { selector: ([key]) => key, minLength: 1 })
const span = fc
  .tuple(key, key, fc.boolean())
  .filter(([a, b]) => a !== b)
  .map(([a, b, reverse]): Span => (a < b ? { from: a, to: b, reverse } : { from: b, to: a, reverse }))

const shown = (rows: Iterable<Row>) =>
  Array.from(rows, ([key, value]) => `${key.length} ${key.slice(-6)} ${value.length} ${value[0]}`)

export function engineContract(name: string, open: (t: ExecutionContext) => Promise<Subject>): void {
  test(`${name}: lookups and ranges show the writes, through compactions and reopening`, async t => {
    const subject = await open(t)
    let { database } = subject
    const model = new Map<string, Buffer>()
    const within = ({ from, to, reverse }: Span) => {
      const rows = [...model].filter(([key]) => key >= from && key < to).sort(([a], [b]) => (a < b ? -1 : 1))
      return reverse ? rows.reverse() : rows
    }
    const after = fc.constantFrom('nothing', 'nothing', 'compact', 'suspend', 'reopen')
    const steps = fc.tuple(changes, after, fc.array(key, { size: 'small' }), fc.array(span, { size: 'small' }))
    for (const [written, action, keys, spans] of fc.sample(steps, 60)) {
      await database.write(written as Change[])
      for (const [key, value] of written) value ? model.set(key, value) : model.delete(key)
      if (action === 'compact') await database.compact(true)
      if (action === 'suspend') await database.checkpoint().then(() => database.suspend())
      if (action === 'reopen' && subject.reopen) {
        await database.checkpoint()
        await database.close()
        ;({ database } = await subject.reopen())
      }
      await database.resume()
      for (const key of keys) {
        equalLarge(t, await database.fetch(key), model.get(key))
        equalLarge(t, database.get(key), model.get(key))
      }
      for (const span of [ALL, ...spans]) t.deepEqual(shown(database.range(span)), shown(within(span)))
    }
  })

  test(`${name}: reading ahead returns the beginning of a span`, async t => {
    const { database } = await open(t)
    const keys = Array.from({ length: 5000 }, (_, at) => `b${String(at).padStart(4, '0')}`)
    await database.write(keys.map(key => [key, Buffer.alloc(1000, 7)]))
    const read = async (span: Span, rows: number, bytes: number) => {
      const ahead = await database.readAhead({ ...span, rows, bytes }, 'background')
      if (ahead) t.deepEqual(shown(ahead.rows), shown(database.range(span)).slice(0, ahead.rows.length))
      return ahead && [ahead.rows.length, ahead.isComplete]
    }
    t.deepEqual((await read(ALL, 3, 1e9)) ?? [3, false], [3, false])
    t.deepEqual((await read({ ...ALL, reverse: true }, 100, 4500)) ?? [5, false], [5, false])
    t.deepEqual((await read({ from: 'b4998', to: 'c' }, 100, 1e9)) ?? [2, true], [2, true])
  })

  test(`${name}: rows that were read ahead keep their values, whatever their size`, async t => {
    const { database } = await open(t)
    const sizes = [1, 2, 1500, 65_536, 65_537, 3, 3_000_000, 3_000_000, 20]
    const rows = sizes.map((size, at): Row => [`b${at}`, Buffer.alloc(size, `value ${at}`)])
    await database.write(rows)
    const read = async (span: Span) =>
      (await database.readAhead({ ...span, rows: 99, bytes: 1e9 }, 'background'))?.rows ?? [...database.range(span)]
    const pages = [await read({ from: 'b', to: 'b3' }), await read(ALL), await read({ from: 'b8', to: 'c' })]
    const texts = (page: Row[]) => page.map(([key, value]) => [key, value.toString('latin1')])
    equalLarge(t, pages.map(texts), [rows.slice(0, 3), rows, rows.slice(8)].map(texts))
  })
}

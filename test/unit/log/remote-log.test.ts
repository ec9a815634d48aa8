/** The cached extent of a remote log. */

import { setImmediate } from 'node:timers/promises'
import test from 'ava'
import { EntrySizes } from '../../../server/ports/log/entry-sizes.ts'
import { LogUnavailable } from '../../../server/ports/log/log.ts'
import { BareLog } from '../../helpers/bare-log.ts'

test('sizes are those of the entries known and not trimmed', t => {
  const sizes = new EntrySizes()
  for (const position of [5, 6, 7]) sizes.set(position, position * 10)
  sizes.set(6, 1)
  t.is(sizes.total, 180)
  sizes.trim(3)
  sizes.trim(5)
  t.is(sizes.total, 130)
  sizes.set(9, 1)
  t.is(sizes.total, 1)
  sizes.trim(20)
  sizes.set(15, 5)
  t.is(sizes.total, 0)
  sizes.set(21, 5)
  t.is(sizes.total, 5)
})

test('trimmed entries stay hidden until the log deletes them', async t => {
  const purged: number[] = []
  let finish = () => {}
  const known = new BareLog(upTo => {
    purged.push(upTo)
    return new Promise(resolve => (finish = resolve))
  })
  known.found(1, 10)
  known.trim(3)
  for (const upTo of [4, 6]) known.trim(upTo)
  known.found(1, 12)
  t.deepEqual([known.start(), known.end()], [7, 12])
  t.deepEqual(purged, [3])
  finish()
  await setImmediate()
  t.deepEqual(purged, [3, 6])
  finish()
})

test('a log that has become shorter shows the entries that were trimmed before', t => {
  const known = new BareLog(async () => {})
  known.found(1, 10)
  known.trim(8)
  known.found(2, 5)
  t.deepEqual([known.start(), known.end()], [2, 5])
  known.found(2, 10)
  t.is(known.start(), 2)
})

test('notices only raise the end, and queries set it', t => {
  const known = new BareLog(async () => {})
  known.found(1, 10)
  known.reaches(12)
  known.reaches(11)
  t.is(known.end(), 12)
  known.found(1, 11)
  t.is(known.end(), 11)
})

test('closing a log ends all waits', async t => {
  const known = new BareLog(async () => {})
  const wait = known.waiters.wait(0, 0)
  known.finish('closed')
  await t.throwsAsync(wait, { instanceOf: LogUnavailable, message: 'closed' })
  await t.throwsAsync(known.waiters.wait(0, 0), { instanceOf: LogUnavailable })
})

test('a notice during a query wins over an older answer', async t => {
  const known = new BareLog(async () => {})
  let answer = (_: { first: number; end: number }) => {}
  const ask = () => new Promise<{ first: number; end: number }>(resolve => (answer = resolve))
  const asked = known.find(ask)
  known.reaches(7)
  answer({ first: 1, end: 6 })
  await asked
  t.is(known.end(), 7)
  // The log may have lost entries that were announced earlier.
  const again = known.find(ask)
  answer({ first: 1, end: 5 })
  await again
  t.is(known.end(), 5)
})

test('a log that did not answer is silent until its next message', async t => {
  const known = new BareLog(async () => {})
  const away = async () => {
    throw new LogUnavailable('away')
  }
  const here = async () => ({ first: 1, end: 3 })
  for (const hear of [() => known.find(here), () => known.reaches(2), () => known.appended(4, 1)]) {
    await t.throwsAsync(known.find(away), { instanceOf: LogUnavailable })
    t.true(known.isSilent)
    await hear()
    t.false(known.isSilent)
  }
})

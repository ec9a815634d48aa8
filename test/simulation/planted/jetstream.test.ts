/** The checks of the JetStream adapter's simulation find each planted bug for its own reason. */
import test from 'ava'
import type { Publication } from '../../../server/ports/log/jetstream/streams.ts'
import { inMacrotask } from '../jetstream/process.ts'
import { type Plant, runSeed } from '../jetstream/run.ts'

const run = (seed: number, plant?: Plant) => inMacrotask(seed, () => runSeed(seed, plant))

const unfenced =
  (isAffected: (publication: Publication) => boolean): Plant =>
  streams => {
    const publish = streams.publish.bind(streams)
    streams.publish = (address, publication) =>
      publish(address, isAffected(publication) ? { ...publication, expects: undefined } : publication)
  }

const TWO_ENTRIES = /position \d+: ".*" or ".*"/

/** `caughtBy` is the failure that the bug causes. No other error counts as catching it. */
const PLANTS: Record<string, { caughtBy: RegExp; plant: Plant; firstSeed?: number }> = {
  'appends to a shared stream are not fenced': {
    caughtBy: TWO_ENTRIES,
    plant: unfenced(({ expects }) => expects?.of === 'subject' && expects.last > 0),
  },
  'a marker or a record replaces the first': {
    caughtBy: TWO_ENTRIES,
    firstSeed: 30,
    plant: unfenced(({ expects }) => expects?.of === 'subject' && expects.last === 0),
  },
  'a trim deletes the messages of other logs': {
    caughtBy: /the subject \S+ is gone from NATS/,
    plant(streams) {
      const purge = streams.purge.bind(streams)
      streams.purge = (stream, { before }) => purge(stream, { before })
    },
  },
  'readers take the fence for an entry': {
    caughtBy: /the chain breaks/,
    plant(streams) {
      const next = streams.next.bind(streams)
      streams.next = (address, from) =>
        next(address, from).then(message => message && { ...message, movedTo: undefined })
    },
  },
}

for (const [bug, { caughtBy, plant, firstSeed = 1 }] of Object.entries(PLANTS))
  test.serial(`the checks fail if ${bug}`, async t => {
    for (let seed = firstSeed; seed < firstSeed + 400; seed++) {
      const failure = await run(seed, plant).then(() => '', String)
      if (failure) t.log(failure)
      if (caughtBy.test(failure)) return t.notThrowsAsync(run(seed), 'the seed passes without the bug')
    }
    t.fail(`No seed fails with ${caughtBy}.`)
  })

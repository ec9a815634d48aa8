/** Where the scrubber begins, so that processes that restart often still compare all rows. */
import test from 'ava'
import { silent } from '../../../server/base/logger.ts'
import { firstRound } from '../../../server/cluster/storage-node/scrub/first-round.ts'
import { Scrubber, scrubSettingsFor } from '../../../server/cluster/storage-node/scrub/scrubber.ts'
import { hashOfRow } from '../../../server/data/codec/key.ts'
import { itemAt } from '../../../server/engine/store/digests.ts'
import { ManualClock } from '../../helpers/manual-clock.ts'

const EPOCHS = Array.from({ length: 100 }, (_, i) => i + 1)
const HOUR_MS = 3600_000

test('over many restarts, each partition and each tenth of its rows comes first', t => {
  const partitions = [...'abcdefghij']
  const firstOf = (epoch: number) =>
    partitions.toSorted((a, b) => firstRound(a, epoch, HOUR_MS).delayMs - firstRound(b, epoch, HOUR_MS).delayMs)[0]
  t.is(new Set(EPOCHS.map(firstOf)).size, 10)
  t.is(new Set(EPOCHS.map(epoch => Math.floor(10 * firstRound('a', epoch, HOUR_MS).share!))).size, 10)
})

test('a round that begins among the items counts only after it has also compared the first rows', async t => {
  const clock = new ManualClock()
  const cursors: (string | undefined)[] = []
  const lastPage = async () => ({ kind: 'rows', digest: 'same', bytes: 1, next: undefined })
  const digest = (_: string, { from }: { from?: string }) => cursors.push(from) && lastPage()
  const hosted = () => ({ id: 'a', replicas: ['n', 'm'] })
  const deps = { node: 'n', nodeClient: { digest: lastPage }, clock, logger: silent, digest, hosted }
  const scrubber = new Scrubber(deps as never, scrubSettingsFor())
  const leader = { epoch: 1, statistics: () => ({ hashes: { least: 1000, greatest: 2000 } }), shareBefore: () => 0 }
  const replica = {
    partition: 'a',
    leader,
    space: { keptBytes: 1e9 },
    encryption: {},
    progress: { applied: 1 },
  } as never
  t.false(scrubber.isDue(replica))
  await clock.advance(60_000)
  while (scrubber.isDue(replica)) await scrubber.step(replica)
  const hash = hashOfRow(itemAt(cursors[0])!)
  t.true(hash > 1000 && hash < 2000)
  t.deepEqual([cursors.slice(1), scrubber.rounds], [[undefined], 1])
})

/** NATS answers a read that fails on its disk like one of a subject without messages. */
import test from 'ava'
import { Directory } from '../../../server/ports/log/jetstream/places/directory.ts'
import { SharedSubject } from '../../../server/ports/log/jetstream/places/shared-subject.ts'
import { type Message, type NatsStreams, untilAnswered } from '../../../server/ports/log/jetstream/streams.ts'
import { LogLost, LogUnavailable } from '../../../server/ports/log/log.ts'
import { ManualClock } from '../../helpers/manual-clock.ts'

const ADDRESS = { stream: 'p-log-r3-0', subject: 'p.log.r3-0.a' }
const UNREADABLE = { message: /lists the subject p\.log\.r3-0\.a, but cannot read/ }

/** Returns a stream with one log of one entry. */
async function logOnDisk() {
  const disk = { messages: [] as Message[], failing: [] as ('next' | 'last')[] }
  const readable = (read: 'next' | 'last') => (disk.failing.includes(read) ? [] : disk.messages)
  const some: Partial<NatsStreams> = {
    names: async () => [ADDRESS.stream],
    subjects: async () => ['p.log.r3-0.-', ...(disk.messages.length > 0 ? [ADDRESS.subject] : [])],
    next: async (_, from) => readable('next').find(({ sequence }) => sequence >= from),
    last: async () => readable('last').at(-1),
    publish: async (_, { data }) => ({
      kind: 'stored',
      sequence: disk.messages.push({ sequence: disk.messages.length + 1, data }),
    }),
  }
  const streams = some as NatsStreams
  const writer = new SharedSubject(streams, ADDRESS, () => {})
  await writer.begin('start', 0)
  await writer.send(1, Buffer.from('entry'))
  const directory = new Directory(streams, { prefix: 'p', replicas: 3 })
  return { disk, streams, directory, subject: new SharedSubject(streams, ADDRESS, () => {}) }
}

for (const read of ['next', 'last'] as const)
  test(`a log whose ${read} message cannot be read is unavailable, but not lost`, async t => {
    const { disk, streams, subject } = await logOnDisk()
    const clock = new ManualClock()
    const extent = () => untilAnswered(streams, clock, () => subject.extent())
    disk.failing = [read]
    await t.throwsAsync(subject.entry(1), UNREADABLE)
    const failing = t.throwsAsync(extent(), { instanceOf: LogUnavailable, name: 'LogUnavailable', ...UNREADABLE })
    await clock.advance(21_000)
    await failing

    const waiting = extent()
    await clock.advance(1000)
    disk.failing = []
    await clock.advance(1000)
    t.deepEqual(await waiting, { first: 1, end: 1, continues: undefined })
  })

test('the search for a log without a record does not pass over a stream that cannot be read', async t => {
  const { disk, directory } = await logOnDisk()
  disk.failing = ['last']
  await t.throwsAsync(directory.search('a'), UNREADABLE)
})

test('a log that the stream does not list is lost', async t => {
  const { disk, directory, subject } = await logOnDisk()
  disk.messages = []
  await t.throwsAsync(subject.extent(), { instanceOf: LogLost })
  await t.throwsAsync(subject.entry(1), { instanceOf: LogLost })
  t.is(await directory.search('a'), undefined)
})

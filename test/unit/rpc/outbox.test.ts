/** An outbox reuses its buffer, and must never overwrite bytes that the socket has yet to send. */
import { once } from 'node:events'
import { type AddressInfo, connect, createServer } from 'node:net'
import { setImmediate as nextTurn } from 'node:timers/promises'
import test from 'ava'
import { until } from '../../../scripts/harness/wait.ts'
import { FrameReader, FrameSplitter, MAX_FRAME, RESULT } from '../../../server/cluster/rpc/frames.ts'
import { Outbox } from '../../../server/cluster/rpc/outbox.ts'
import { clock } from '../replica/fakes.ts'

const SIZES = [10, 21_000, 3, 70_000, 900, 300_000, 21_000]
const textOf = (call: number) => `${call}ä`.repeat(SIZES[call % SIZES.length]! / 3)

test('frames arrive intact, whether the peer reads at once or only later', async t => {
  const server = createServer().listen(0, '127.0.0.1')
  await once(server, 'listening')
  const socket = connect((server.address() as AddressInfo).port, '127.0.0.1')
  const [[peer]] = await Promise.all([once(server, 'connection'), once(socket, 'connect')])
  t.teardown(() => [socket.destroy(), peer.destroy(), server.close()])
  const [outbox, splitter] = [new Outbox(clock, MAX_FRAME), new FrameSplitter()]
  const intact: boolean[] = []
  peer.on('data', (chunk: Buffer) =>
    splitter.push(chunk, frame => {
      const fields = new FrameReader(frame)
      intact.push(fields.u32() === intact.length && fields.u8() === RESULT && fields.text() === textOf(intact.length))
    }),
  )
  outbox.open(socket)
  let sent = 0
  const sendWhile = async (isDue: () => boolean) => {
    while (isDue()) {
      outbox.frames.begin(sent, RESULT)
      outbox.frames.text(textOf(sent++))
      outbox.frames.finish()
      outbox.schedule()
      if (sent % 2 === 0) await nextTurn()
    }
  }
  for (let round = 1; round <= 2; round++) {
    const end = sent + 30
    await sendWhile(() => sent < end)
    peer.pause()
    await sendWhile(() => socket.writableLength < 2_000_000)
    peer.resume()
    await until(() => intact.length === sent)
  }
  t.deepEqual(intact, Array(sent).fill(true))
})

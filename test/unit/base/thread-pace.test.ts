import test from 'ava'
import { threadPace, WHOLE_CORE } from '../../../server/base/scheduler/thread-pace.ts'

test('a thread rests until its share has paid for its CPU time', t => {
  const share = new Int32Array(new SharedArrayBuffer(4)).fill(WHOLE_CORE / 5)
  const [start, gotWork, before] = [performance.now(), threadPace(share), process.threadCpuUsage()]
  for (let usedMs = 0; usedMs < 90; ) {
    const { user, system } = process.threadCpuUsage(before)
    usedMs = (user + system) / 1000
  }
  gotWork()
  share.fill(WHOLE_CORE)
  // The first 50 ms are free. A busy machine only lengthens the time.
  t.true(performance.now() - start >= 5 * 40)
})

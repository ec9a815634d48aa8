import test from 'ava'
import { Thread } from '../../../server/base/threads/thread.ts'

const counter = () =>
  new Thread(() => {
    let count = 0
    return { next: () => ++count, exit: () => void process.exit(3) }
  })

test('a thread closes after its calls, and the next call starts another', async t => {
  const thread = counter()
  const calls = [thread.call('next'), thread.call('next')]
  t.is(thread.backlog, 2)
  await thread.close()
  t.deepEqual(await Promise.all(calls), [1, 2])
  t.is(await thread.call('next'), 1)
  await thread.close()
})

test('the calls of a thread that exits fail, and the next call starts another', async t => {
  const thread = counter()
  const calls = [thread.call('exit'), thread.call('next')]
  await Promise.all(calls.map(call => t.throwsAsync(call, { message: /exited with the code 3/ })))
  t.is(await thread.call('next'), 1)
  await thread.close()
})

/** Follows docs/operate/one-node.md on a real kubelet. Run it with `npm run suite -- kubelet`. */
import test from 'ava'
import { commandsOf, imageOf, stepOf, Terminal } from './terminal.ts'

const PAGE = 'docs/operate/one-node.md'

let terminal: Terminal
let notes: string

test.before(async () => {
  terminal = await Terminal.open({ nodes: 1, image: imageOf(PAGE) })
})

test.after.always(() => terminal?.close())

test.serial('the chart is installed, and the Table becomes ready', async t => {
  notes = await terminal.run(commandsOf(PAGE, 'helm install'))
  t.regex(notes, /orders condition met/)
})

test.serial("the steps of Helm's notes lead to a first item", async t => {
  await terminal.run(stepOf(notes, 1))
  t.regex(await terminal.run(stepOf(notes, 2)), /Phase: +Succeeded/)
  const forward = terminal.start(`exec ${stepOf(notes, 3)}`)
  t.teardown(async () => void (await forward.kill()))
  await forward.prints(/Forwarding from/)
  const put = commandsOf(PAGE, 'put-item')
  const get = put.replace('put-item', 'get-item --consistent-read').replace('--item', '--key')
  t.regex(await terminal.run([stepOf(notes, 4), stepOf(notes, 5), put, get].join('\n')), /orders.*first/s)
})

test.serial('no container has restarted', async t => {
  t.deepEqual(await terminal.restarts(), [])
})

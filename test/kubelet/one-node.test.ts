/** Follows the README for one node on a real kubelet. Run it with `npm run suite -- kubelet`. */
import test from 'ava'
import { followReadme } from './readme.ts'
import { commandsOf, imageOf, stepOf, Terminal, withoutBuild } from './terminal.ts'

const PAGE = 'docs/operate/one-node.md'

let terminal: Terminal
let notes: string

test.before(async () => {
  terminal = await Terminal.open({ nodes: 1, image: imageOf(PAGE) })
})

test.after.always(() => terminal?.close())

test.serial("the README's commands lead to a first item", async t => {
  const install = withoutBuild(commandsOf('README.md', 'values-one-node'))
  t.is(install, commandsOf(PAGE, 'helm install'))
  notes = await terminal.run(install)
  await followReadme(t, terminal, 1)
})

test.serial("the steps of Helm's notes succeed", async t => {
  await terminal.run(stepOf(notes, 1))
  t.regex(await terminal.run(stepOf(notes, 2)), /Phase: +Succeeded/)
  const list = () => terminal.run(`${stepOf(notes, 4)}\n${stepOf(notes, 5)}`)
  t.regex(await terminal.forwarding(stepOf(notes, 3), list), /"TableNames"/)
})

test.serial('no container has restarted', async t => {
  t.deepEqual(await terminal.restarts(), [])
})

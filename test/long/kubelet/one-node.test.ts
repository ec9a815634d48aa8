/** Follows the README for one node on a real kubelet. Run it with `npm run suite -- kubelet`. */
import test from 'ava'
import { eventually } from '../../../scripts/harness/wait.ts'
import type { Report } from '../../../server/tools/bench/report.ts'
import { Application, yamlExample } from '../../kubelet/application.ts'
import type { Consumed } from '../../kubelet/consumer.ts'
import { Installation } from '../../kubelet/installation.ts'
import { followReadme } from '../../kubelet/readme.ts'
import { commandsOf, imageOf, stepOf, Terminal, withoutBuild } from '../../kubelet/terminal.ts'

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

test.serial("a team's pod reads its changes with a NATS client, and NATS's volumes do not show them", async t => {
  const team = new Application(terminal)
  const { policy, nats } = yamlExample('nats: true').spec
  const write = { Effect: 'Allow', Action: 'dynamodb:PutItem', Resource: '*' }
  await team.createTeam({ ...policy, Statement: [...policy.Statement, write] }, { nats })
  const streamSpecification = { streamEnabled: true, streamViewType: 'NEW_IMAGE' }
  await Promise.all([team.createTable(1, { streamSpecification }), team.start(imageOf(PAGE))])
  const consume = async (...texts: string[]): Promise<Consumed> =>
    JSON.parse(await team.execute('test/kubelet/consumer.ts', texts))
  const texts = ['confidential-1', 'confidential-2']
  const { stream, ...first } = await consume(...texts)
  t.deepEqual(first, { texts, unacknowledged: 0 })
  t.deepEqual((await consume('confidential-3')).texts, ['confidential-3'], 'the consumer keeps its position')

  const installation = new Installation(terminal)
  const search = `grep -rl -e Nats-Msg-Id /data/jetstream/*/streams/${stream}/msgs; grep -rl -e confidential /data/jetstream | sed s/^/clear:/`
  for (const pod of await installation.podsOf('nats')) {
    const found = await installation.kubectl(`exec ${pod} --container nats -- sh -c '${search}'`)
    t.regex(found, /\.blk$/m, 'the headers show that the search reads the messages')
    t.notRegex(found, /clear:/)
  }
})

const NOTHING_LEFT = { resources: [], tables: [] }

async function leftByBench(): Promise<{ resources: string[]; tables: string[] }> {
  const find = async (command: string) => (await terminal.run(command)).match(/tavola-bench-[\w-]+/g) ?? []
  const tables = async () => {
    const { tables } = await new Installation(terminal).status()
    return JSON.stringify(tables).match(/tavola-bench-\w+/g) ?? []
  }
  return {
    resources: await find('kubectl get jobs,pods,accesskeys,secrets --namespace tavola --output name'),
    tables: await tables(),
  }
}

test.serial('kubectl tavola bench reports from a Job, and leaves nothing behind, also after Ctrl-C', async t => {
  const small = '--rate 20 --items 100 --warmup 0'
  const stopped = terminal.start(`exec kubectl tavola bench ${small} --seconds 600`)
  t.teardown(async () => void (await stopped.kill()))
  const finished = terminal.run(`kubectl tavola bench ${small} --seconds 1 --json`)
  const interrupt = async () => {
    const [name] = await stopped.prints(/tavola-bench-\w+/)
    await stopped.prints(/^1 +\d+ /m)
    const key = JSON.parse(await new Installation(terminal).kubectl(`get accesskey ${name} --output json`))
    t.like(key.spec.policy.Statement, { length: 1, 0: { Resource: `arn:aws:dynamodb:*:*:table/${name}` } })
    stopped.child.kill('SIGINT')
    return stopped.exit
  }
  const [json, { code }] = await Promise.all([finished, interrupt()])
  const report: Report = JSON.parse(json)
  t.like(report, { result: { total: { failed: 0 } }, readBack: { lostWrites: 0 } })
  t.regex(report.api, /^https:/)
  t.is(code, 130, stopped.stderr())
  t.regex(stopped.stdout(), /None of the \d+ acknowledged writes was lost/)
  await t.notThrowsAsync(eventually(leftByBench, NOTHING_LEFT))
})

test.serial('no container has restarted', async t => {
  t.deepEqual(await terminal.restarts(), [])
})

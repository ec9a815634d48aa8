/** The README's steps after `helm install`. */
import type { ExecutionContext } from 'ava'
import { textOf } from '../helpers/manual.ts'
import { commandsOf, type Terminal } from './terminal.ts'

/** Creates the Table and the AccessKey, and writes and reads the first item. */
export async function followReadme(t: ExecutionContext, terminal: Terminal, replicas: 1 | 3): Promise<void> {
  const apply = commandsOf('README.md', 'kubectl apply')
  const tables = await terminal.run(apply.replace('replicas: 3', `replicas: ${replicas}`))
  t.log(tables)
  const columnsOf = (text: string) => /NAME .*/.exec(text)![0].split(/ +/)
  t.deepEqual(columnsOf(tables), columnsOf(apply))
  t.regex(tables, /^songs +ACTIVE +True +PAY_PER_REQUEST/m)
  const [forward] = /kubectl port-forward[^`]*/.exec(textOf('README.md'))!
  t.is(await terminal.forwarding(forward, () => terminal.run(commandsOf('README.md', 'get secret'))), 'Vitamin C\n')
}

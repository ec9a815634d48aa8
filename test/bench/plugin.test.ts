/** `kubectl tavola bench` with a kubectl that only records its calls. test/kubelet runs it on a real cluster. */
import { readFile, writeFile } from 'node:fs/promises'
import { delimiter, join } from 'node:path'
import { fileURLToPath } from 'node:url'
import test, { type ExecutionContext } from 'ava'
import { parseAllDocuments } from 'yaml'
import { run } from '../../scripts/process.ts'
import { tempFolder } from '../helpers/temp.ts'

const PLUGIN = fileURLToPath(new URL('../../bin/kubectl-tavola', import.meta.url))
const KUBECTL = `#!/bin/sh
echo "$*" >>"$FOLDER/calls"
case "$*" in
  *"get deployments"*) printf 'db/api ' ;;
  *limits.cpu*) printf 1500m ;;
  *"get pods"*) printf %s "$POD" ;;
  *" create "*) { echo ---; cat; } >>"$FOLDER/created" ;;
  *" logs "*) echo 'the summary' ;;
esac
`

/** `POD` is the phase and the exit code of the Job's pod. */
async function bench(t: ExecutionContext, POD: string, ...args: string[]) {
  const FOLDER = await tempFolder(t)
  await writeFile(join(FOLDER, 'kubectl'), KUBECTL, { mode: 0o755 })
  const output = await run(PLUGIN, ['bench', ...args], { FOLDER, POD, PATH: FOLDER + delimiter + process.env.PATH })
  const read = (name: string) => readFile(join(FOLDER, name), 'utf8')
  const [key, ...jobs] = parseAllDocuments(await read('created')).map(document => document.toJS())
  const commands: string[][] = jobs.map(job => job.spec.template.spec.containers[0].args)
  const limits: object[] = jobs.map(job => job.spec.template.spec.containers[0].resources.limits)
  return { ...output, limits, name: key.metadata.name as string, commands, calls: await read('calls') }
}

test('the Job gets the options unchanged, and its output and exit code are passed on', async t => {
  const words = ['--mix', `get=1, "put"='2' #]`]
  const { code, stdout, name, commands, calls } = await bench(t, 'Failed:2', '-n', 'shop', ...words)
  t.deepEqual({ code, stdout, jobs: commands.length }, { code: 2, stdout: 'the summary\n', jobs: 1 })
  t.deepEqual(commands[0]!.slice(-4), ['--id', name.replace('tavola-bench-', ''), ...words])
  t.regex(calls, new RegExp(`=shop delete job/${name} .*\\n.*=shop delete accesskeys.tavola.dev/${name} .*\\n$`))
})

test('a second Job deletes the table of a pod that was killed', async t => {
  const { code, commands, limits } = await bench(t, 'Failed:137')
  t.deepEqual(limits, Array(2).fill({ memory: '1Gi', cpu: '1500m' }), 'both have the CPU limit of the servers')
  t.is(code, 137)
  t.deepEqual(commands[1], [...commands[0]!, '--clean-up'])
})

/** Tests, campaigns and benchmarks use one helper each for waiting, clients and starting processes. */
import { globSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import test from 'ava'

const ROOT = join(import.meta.dirname, '../../..')

const sources = globSync(['test/**/*.ts', 'bench/**/*.ts', 'scripts/harness/*.ts'], {
  cwd: ROOT,
  exclude: ['**/node_modules'],
})
  .filter(file => join(ROOT, file) !== import.meta.filename)
  .map(file => ({ file, text: readFileSync(join(ROOT, file), 'utf8') }))

/** Returns the files that match, except those whose path begins with one of `exempt`. */
function matching(pattern: RegExp, exempt: string[]): string[] {
  return sources
    .filter(({ file, text }) => pattern.test(text) && !exempt.some(path => file.startsWith(path)))
    .map(({ file }) => file)
}

test('the tests and the benchmarks are found', t => {
  t.deepEqual(matching(/^export function until\b/m, []), ['scripts/harness/wait.ts'])
  t.true(sources.some(({ file }) => file === 'bench/process.ts'))
})

test('benchmarks and their harness import nothing from the tests', t => {
  t.deepEqual(matching(/ from '(\.\.\/)+test\//, ['test/']), [])
})

test('no loop only sleeps or keeps its own deadline, because scripts/harness/wait.ts does that', t => {
  const onlySleeps = /^( *)(while|for) \(.*\)( |\n\1 +)await (sleep\(|.*setTimeout)/m
  const hasDeadline = /^ *for \((const|let) (end|deadline) = (Date\.|performance\.)?now\(\).*(; ;|await)/m
  // The ramp's loop paces a load.
  t.deepEqual(matching(onlySleeps, ['test/long/ramp.ts']), [])
  t.deepEqual(matching(hasDeadline, []), [])
})

test('child processes are started with scripts/process.ts', t => {
  const spawns = /^import \{[^}]*\b(spawn|fork)\b[^}]*\} from 'node:child_process'/m
  // `kubectl exec` needs binary output, and the other two exchange messages with their children.
  t.deepEqual(matching(spawns, ['test/kubernetes/kubelet/pod.ts', 'test/simulation/campaign.ts']), [])
})

test('clients of the AWS SDK get their endpoint from helpers/clients.ts', t => {
  const hasEndpoint =
    /\bnew (DynamoDB|DynamoDBStreams|Lambda|S3|STS|ApplicationAutoScaling)(Client)?\(\{[^}]*\bendpoint\b/
  // This test uses the settings that the manual shows, and benchmarks import no tests.
  t.deepEqual(matching(hasEndpoint, ['test/clients/timeouts.test.ts', 'bench/']), [])
})

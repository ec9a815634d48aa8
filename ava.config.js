import { availableParallelism } from 'node:os'
import { fileURLToPath } from 'node:url'

export default {
  extensions: { ts: 'module' },
  // scripts/choices/suites.ts assigns the folders to `npm test` and to the suites.
  files: ['test/**/*.test.ts'],
  // The run fails if no test ends for this long. Single tests take minutes on a busy machine.
  // A longer `t.timeout` can turn this off for all files of a run, so a suite with one needs a higher `--timeout`.
  timeout: '5m',
  // Many tests wait for timers or other processes, so one more file than there are cores keeps them busy.
  concurrency: availableParallelism() + 1,
  // test/runner/run.ts numbers its groups in the order in which they should start.
  sortTestFiles: (a, b) => a.localeCompare(b, 'en', { numeric: true }),
  require: ['./test/runner/file-time.ts'],
  workerThreads: false,
  // The cache lets the processes share compiled code.
  environmentVariables: { NODE_COMPILE_CACHE: fileURLToPath(new URL('node_modules/.cache/node', import.meta.url)) },
}
